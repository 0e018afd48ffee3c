using Etcd.Server.Node.Apply;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Requests;

/// <summary>Repair of a corrupt store: holds back committed entries, and replaces the state. Thread-safe.</summary>
internal sealed class StateRepair(NodeSharedState shared)
{
    // A leader that held back its entries would stall all clients, so another member must lead first. Exceptions: a leader that cannot
    // apply anyway, and a sole voter.
    public bool MayHold =>
        shared.Status.LeadsIn == default || shared.Progress.IsCorrupt || shared.Dependencies.Cluster.Current.Members.Count(m => !m.IsLearner) == 1;

    /// <inheritdoc cref="MemberNode.HoldApply"/>
    public bool Hold(LogIndex after)
    {
        shared.Committed.Hold(after);
        // The owner publishes its leadership first and then checks for a hold; this is the matching order.
        Interlocked.MemoryBarrier();
        bool may = MayHold;
        if (!may)
            shared.Committed.Release();

        shared.Dependencies.Events.OnApplyWork();
        return may;
    }

    /// <summary>Ends the hold.</summary>
    public void Release()
    {
        shared.Committed.Release();
        shared.Dependencies.Events.OnApplyWork();
    }

    /// <summary>Ends the hold and cancels the replacement: the entries must be applied now.</summary>
    public void GiveUp()
    {
        shared.Committed.Release();
        shared.Replacement.Cancel();
        shared.Dependencies.Events.OnApplyWork();
    }

    /// <inheritdoc cref="MemberNode.ReplaceStateAsync"/>
    public async Task<bool> ReplaceAsync(LogIndex index, Term term, Func<Stream> open, CancellationToken cancellation)
    {
        var replacement = new StateReplacement(index, term, open);
        shared.Replacement.Set(replacement);
        if (shared.End.Reason is not null)
        {
            // A concurrent stop may have missed this replacement.
            shared.Replacement.Cancel();
        }

        shared.Dependencies.Events.OnApplyWork();
        using CancellationTokenRegistration cancelled = cancellation.UnsafeRegister(
            static r => ((StateReplacement)r!).Cancel(), replacement);
        return await replacement.Ended;
    }
}
