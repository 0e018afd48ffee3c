using Etcd.Server.Apply;

namespace Etcd.Server.Node.Apply;

/// <summary>
/// Applies committed entries and snapshots to the state machine. It has no thread of its own: <see cref="RunOnce"/> does the
/// pending work and returns. The apply thread calls it, and so does the log thread if <see cref="InlinePolicy"/> allows. A call
/// returns immediately if the other thread is inside. After an exception no thread can enter again, because entries after a
/// failed one must not be applied.
/// </summary>
internal sealed class ApplyLoop(NodeSharedState shared, NoSpaceAlarm noSpace)
{
    // These fields are thread-safe. They tell whether there is work for the next thread that enters.
    private readonly CommittedQueue _committed = shared.Committed;
    private readonly ExportRequests _exports = shared.Exports;
    private readonly PendingReplacement _replacement = shared.Replacement;
    private readonly InstallRetry _retry = shared.InstallRetry;
    private readonly StoreMaintenance _maintenance = shared.Maintenance;
    private readonly LeaseRole _leaseRole = shared.LeaseRole;

    // Only for the thread inside.
    private readonly EntryApplier _entries = new(shared, noSpace);
    private readonly StateExporter _exporter = new(shared);
    private readonly StateInstaller _installer = new(shared);
    private int _running;

    private bool HasWork => _exports.HasAny || _replacement.IsDue || _leaseRole.IsDue
        || (!_maintenance.IsBacklogged && _committed.HasWork(snapshots: !_retry.IsWaiting));

    /// <summary>Does one step of the state machine's maintenance, if no thread is applying.</summary>
    /// <returns>When to call again, as <see cref="IStateMachine.Maintain"/> says.</returns>
    public TimeSpan Maintain()
    {
        if (!_maintenance.IsExpected || !TryEnter())
            return _retry.Left;

        TimeSpan next = _maintenance.Run();
        Leave();

        // Threads that brought entries meanwhile found this one inside and left.
        return HasWork ? TimeSpan.Zero : Sooner(next, _retry.Left);
    }

    /// <summary>Applies what is queued.</summary>
    /// <returns>Whether anything was done.</returns>
    public bool RunOnce()
    {
        bool any = false;
        // Look again after leaving: a thread that enqueued in between found this one inside and left.
        while (HasWork && TryEnter())
        {
            while (_leaseRole.Run() || _exporter.ExportState() || _entries.ApplyBatch() || _entries.SkipCorrupt()
                || _installer.InstallSnapshot() || _installer.ReplaceState())
            {
                any = true;
            }

            Leave();
        }

        return any;
    }

    private static TimeSpan Sooner(TimeSpan a, TimeSpan b) =>
        a == Timeout.InfiniteTimeSpan || (b != Timeout.InfiniteTimeSpan && b < a) ? b : a;

    private bool TryEnter() => Interlocked.CompareExchange(ref _running, 1, 0) == 0;

    // A full fence, not just a release: others must see this thread gone before it looks at the queue again,
    // or no thread would apply an entry that arrived in between.
    private void Leave() => Interlocked.Exchange(ref _running, 0);
}
