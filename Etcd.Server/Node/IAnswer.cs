namespace Etcd.Server.Node;

/// <summary>A request whose answer is known and is delivered later, outside the step that produced it.</summary>
internal interface IAnswer
{
    /// <summary>Whether the request was made on a <see cref="Primitives.Trampoline"/>, so that its caller is fit to continue on one.</summary>
    bool IsShort => false;

    /// <summary>Completes the request. Runs the caller's continuations.</summary>
    void Give();
}

/// <summary>Delivers the answers of several requests in one work item.</summary>
internal sealed class AnswerBatch : IThreadPoolWorkItem
{
    /// <summary>
    /// Requests per work item. Small enough that two cores share the answers of one log batch, large enough to make the
    /// cost of queuing negligible.
    /// </summary>
    public const int Size = 16;

    // Answers that a thread gives itself, which saves a wake-up. More would keep the next entries waiting, and the messages of other voters.
    private const int ShortMaxOfSoleVoter = 16;
    private const int ShortMax = 8;

    private readonly IAnswer[] _answers;

    private AnswerBatch(IAnswer[] answers) => _answers = answers;

    /// <summary>Posts answers in batches.</summary>
    public static void Post<T>(ICompletions completions, List<T> answers)
        where T : class, IAnswer
    {
        for (int from = 0; from < answers.Count; from += Size)
        {
            var batch = new IAnswer[Math.Min(Size, answers.Count - from)];
            for (int i = 0; i < batch.Length; i++)
                batch[i] = answers[from + i];

            completions.Post(new AnswerBatch(batch));
        }
    }

    /// <summary>The answers as one batch for <see cref="ICompletions.RunShort"/>; null unless they <see cref="AreShort"/>.</summary>
    public static AnswerBatch? IfShort<T>(List<T> answers, bool isSoleVoter)
        where T : class, IAnswer => AreShort(answers, isSoleVoter) ? new AnswerBatch([.. answers]) : null;

    /// <summary>Whether the answers are few, and all short.</summary>
    public static bool AreShort<T>(List<T> answers, bool isSoleVoter)
        where T : class, IAnswer =>
        answers.Count > 0 && answers.Count <= (isSoleVoter ? ShortMaxOfSoleVoter : ShortMax) && answers.TrueForAll(static answer => answer.IsShort);

    public static void Post(ICompletions completions, IAnswer answer) => completions.Post(new AnswerBatch([answer]));

    /// <inheritdoc/>
    public void Execute()
    {
        foreach (IAnswer answer in _answers)
            answer.Give();
    }
}
