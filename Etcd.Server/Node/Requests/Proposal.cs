using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Requests;

/// <summary>
/// A request waiting for its command to be applied. Completed once, by the thread that takes it out of
/// <see cref="PendingRequests"/>: the apply thread, the timeout sweep or the stop.
/// </summary>
/// <param name="id">The request's id.</param>
/// <param name="type">The entry's type.</param>
/// <param name="data">The entry's data.</param>
/// <param name="began">The start of the request, a timestamp of the injected clock.</param>
/// <param name="deadline">The timestamp at which the request times out.</param>
internal class Proposal(ulong id, EntryType type, ReadOnlyMemory<byte> data, long began, long deadline)
    : TaskCompletionSource<ApplyOutcome>(TaskCreationOptions.None), IPendingCompletion
{
    private ApplyOutcome? _outcome;

    public ulong Id { get; } = id;

    public EntryType Type { get; } = type;

    public ReadOnlyMemory<byte> Data { get; } = data;

    /// <summary>The memory that the request takes in a queue, or in the index once it is applied.</summary>
    public long Weight { get; private init; } = data.Length;

    public long Began { get; } = began;

    public long Deadline { get; } = deadline;

    /// <summary>Its command; null for a membership change.</summary>
    public RaftCommand? Command
    {
        get;
        init => (field, Weight) = (value, Math.Max(Weight, value?.StateBytes ?? 0));
    }

    /// <summary>The field number of its command; zero for a membership change.</summary>
    public int Field => Command is null ? 0 : (int)Command.Kind;

    public bool IsRetryable => Command?.Retryable is not null;

    /// <summary>Another attempt of the same write on this member. Only for <see cref="RetryableWriteResults"/>.</summary>
    public Proposal? EarlierAttempt { get; set; }

    /// <summary>The only term in which it can have entered the log; zero if it is not proposed, or not bound. Owner only.</summary>
    public Term BoundTo { get; set; }

    /// <summary>The number of the batch in which it was last forwarded; zero if it was not. Owner only.</summary>
    public ulong Batch { get; set; }

    /// <summary>The commit index when it was bound: its entry can only be after that. Owner only.</summary>
    public LogIndex After { get; set; }

    /// <summary>
    /// Whether the request may be proposed again to the next leader. A leader's own decisions and the steps of a restore are
    /// invalid by then.
    /// </summary>
    public bool MayRepeat => Command is { Cancellation.IsCancellationRequested: false } && OnlyIn == default && !CommandFields.IsExtension(Field);

    /// <inheritdoc/>
    public bool MayRunInline { get; } = Trampoline.IsRunning;

    /// <summary>The only term in which the leader may propose it; zero for any.</summary>
    public Term OnlyIn { get; init; }

    /// <summary>
    /// The applied index of the state on which the leader based this command; null if the command does not depend on the state. A
    /// restore that has entered the log since then invalidates the command.
    /// </summary>
    public LogIndex? Seen { get; init; }

    /// <summary>
    /// Whether the request has an outcome or was abandoned. It must not enter the log then, because the client may have retried.
    /// </summary>
    public bool IsSettled => Volatile.Read(ref _outcome) is not null;

    /// <summary>Fails requests that were taken out of <see cref="PendingRequests"/>.</summary>
    public static void Refuse(List<Proposal> proposals, EtcdError error, ICompletionScheduler completionScheduler)
    {
        foreach (Proposal proposal in proposals)
            proposal.Settle(new ApplyOutcome(error, 0));

        CompletionBatch.Post(completionScheduler, proposals);
    }

    /// <summary>Sets the outcome that <see cref="Complete"/> delivers.</summary>
    public void Settle(ApplyOutcome outcome) => Volatile.Write(ref _outcome, outcome);

    /// <inheritdoc/>
    public virtual void Complete()
    {
        ApplyOutcome outcome = _outcome!;
        if (outcome.Error is { } error && !IsRetryable)
        {
            this.TryFail(error.ToException());
        }
        else
        {
            TrySetResult(outcome);
        }
    }
}
