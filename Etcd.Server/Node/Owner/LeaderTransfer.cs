using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Owner;

/// <summary>A caller waiting for leadership to move to a certain member.</summary>
internal sealed class LeaderTransfer(MemberId target, long deadline) : TaskCompletionSource(TaskCreationOptions.None), IPendingCompletion
{
    public MemberId Target { get; } = target;

    public long Deadline { get; } = deadline;

    /// <summary>Why the transfer failed; null if it succeeded.</summary>
    public EtcdError? Error { get; set; }

    public void Complete()
    {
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
