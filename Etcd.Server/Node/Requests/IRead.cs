using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Requests;

/// <summary>A read that waits until it can be served linearizably. It is completed exactly once.</summary>
internal interface IRead : IPendingCompletion
{
    /// <summary>The timestamp at which it times out.</summary>
    long Deadline { get; }

    /// <summary>Whether its caller has stopped waiting.</summary>
    bool IsGone { get; }

    /// <summary>Whether it waits until the read index is applied, or only until a quorum has confirmed the leader.</summary>
    bool AwaitsApply => true;

    /// <summary>Why the read failed; null if it may proceed.</summary>
    EtcdError? Error { get; set; }

    /// <summary>Removes it from a waiting list if its caller is gone or it has timed out.</summary>
    /// <returns>Whether it leaves the list.</returns>
    bool Expire(long before, EtcdError error, List<IRead> expired)
    {
        if (IsGone)
            return true;

        if (Deadline >= before)
            return false;

        Error = error;
        expired.Add(this);
        return true;
    }
}

/// <summary>A client's read.</summary>
internal sealed class ClientRead : TaskCompletionSource, IRead
{
    private CancellationTokenRegistration _cancellation;

    public ClientRead(long deadline, CancellationToken cancellation)
        : base(TaskCreationOptions.None)
    {
        Deadline = deadline;
        _cancellation = cancellation.UnsafeRegister(static (read, token) => ((ClientRead)read!).TrySetCanceled(token), this);
    }

    public long Deadline { get; }

    public bool MayRunInline { get; } = Trampoline.IsRunning;

    public bool AwaitsApply { get; init; } = true;

    public bool IsGone => Task.IsCompleted;

    public EtcdError? Error { get; set; }

    public void Complete()
    {
        _cancellation.Unregister();
        if (Error is null)
        {
            TrySetResult();
        }
        else
        {
            this.TryFail(Error.ToException());
        }
    }
}

/// <summary>This member's own check whether it still leads.</summary>
internal sealed class LeadershipCheck(long deadline, Action<EtcdError?> answered) : IRead
{
    public long Deadline { get; } = deadline;

    public bool IsGone => false;

    public EtcdError? Error { get; set; }

    public void Complete() => answered(Error);
}
