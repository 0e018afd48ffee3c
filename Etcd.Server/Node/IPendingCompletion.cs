namespace Etcd.Server.Node;

/// <summary>A request whose result is known and is delivered later, outside the step that produced it.</summary>
internal interface IPendingCompletion
{
    /// <summary>
    /// Whether the request was made on a <see cref="Primitives.Trampoline"/>, so that its continuation may run on one too.
    /// </summary>
    bool MayRunInline => false;

    /// <summary>Completes the request. Runs the caller's continuations.</summary>
    void Complete();
}

/// <summary>Completes several requests in one work item.</summary>
internal sealed class CompletionBatch(IPendingCompletion[] answers) : IThreadPoolWorkItem
{
    /// <summary>
    /// Requests per work item. Small enough that two cores share the completions of one log batch, large enough to make the cost of
    /// queuing negligible.
    /// </summary>
    public const int Size = 16;

    /// <summary>Posts completions in batches.</summary>
    public static void Post<T>(ICompletionScheduler completionScheduler, List<T> answers)
        where T : class, IPendingCompletion
    {
        for (int from = 0; from < answers.Count; from += Size)
        {
            var batch = new IPendingCompletion[Math.Min(Size, answers.Count - from)];
            for (int i = 0; i < batch.Length; i++)
                batch[i] = answers[from + i];

            completionScheduler.Post(new CompletionBatch(batch));
        }
    }

    public static void Post(ICompletionScheduler completionScheduler, IPendingCompletion pendingCompletion) => completionScheduler.Post(new CompletionBatch([pendingCompletion]));

    /// <inheritdoc/>
    public void Execute()
    {
        foreach (IPendingCompletion pendingCompletion in answers)
            pendingCompletion.Complete();
    }
}
