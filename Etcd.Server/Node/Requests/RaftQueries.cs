using Etcd.Protocol.Errors;
using Etcd.Server.Node.Owner;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Requests;

/// <summary>Queries raft for the members' progress, and requests leadership transfers. Thread-safe.</summary>
internal sealed class RaftQueries(NodeSharedState shared, RaftOwner owner)
{
    private Task<IReadOnlyList<MemberProgress>> _last = Task.FromResult<IReadOnlyList<MemberProgress>>([]);

    /// <inheritdoc cref="MemberNode.ProgressAsync"/>
    public Task<IReadOnlyList<MemberProgress>> ProgressAsync()
    {
        TaskCompletionSource<IReadOnlyList<MemberProgress>> question = TaskSource.New<IReadOnlyList<MemberProgress>>();
        shared.Inbox.ProgressQueries.Enqueue(question);
        owner.RunOnce();
        if (shared.End.Reason is { } stopped)
            question.TryFail(stopped.ToException());

        return question.Task;
    }

    /// <inheritdoc cref="MemberNode.LastProgress"/>
    public IReadOnlyList<MemberProgress> LastProgress()
    {
        // Metrics are also collected while the member is being built. Raft must not run before the start, because it would fail
        // without connections.
        if (shared.Status.LeadsIn == default)
            return [];

        Task<IReadOnlyList<MemberProgress>> before = Volatile.Read(ref _last);
        if (!before.IsCompleted)
            return [];

        Task<IReadOnlyList<MemberProgress>> now = ProgressAsync();
        Volatile.Write(ref _last, now);
        Task<IReadOnlyList<MemberProgress>> known = now.IsCompleted ? now : before;
        return known.IsCompletedSuccessfully ? known.Result : [];
    }

    /// <inheritdoc cref="MemberNode.TransferLeadershipAsync"/>
    public Task TransferLeadershipAsync(MemberId target, TimeSpan timeout)
    {
        if (shared.Dependencies.Cluster.Current.Find(target) is not { IsLearner: false })
            return Task.FromException(EtcdErrors.BadLeaderTransferee.ToException());

        TimeProvider clock = shared.Dependencies.Clock;
        var transfer = new LeaderTransfer(target, clock.GetTimestamp() + NodeOptions.Timestamps(timeout, clock));
        shared.Inbox.Transfers.Enqueue(transfer);
        owner.RunOnce();
        if (shared.End.Reason is { } stopped)
            transfer.TryFail(stopped.ToException());

        return transfer.Task;
    }
}
