namespace Etcd.Server.Node;

/// <summary>A request whose result is known and is delivered later, outside the step that produced it.</summary>
internal interface IAnswer
{
    /// <summary>
    /// Whether the request was made on a <see cref="Primitives.Trampoline"/>, so that its continuation may run on one too.
    /// </summary>
    bool IsShort => false;

    /// <summary>Completes the request. Runs the caller's continuations.</summary>
    void Give();
}

/// <summary>Completes several requests in one work item.</summary>
internal sealed class AnswerBatch(IAnswer[] answers) : IThreadPoolWorkItem
{
    /// <summary>
    /// Requests per work item. Small enough that two cores share the completions of one log batch, large enough to make the cost of
    /// queuing negligible.
    /// </summary>
    public const int Size = 16;

    /// <summary>Posts completions in batches.</summary>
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

    public static void Post(ICompletions completions, IAnswer answer) => completions.Post(new AnswerBatch([answer]));

    /// <inheritdoc/>
    public void Execute()
    {
        foreach (IAnswer answer in answers)
            answer.Give();
    }
}
