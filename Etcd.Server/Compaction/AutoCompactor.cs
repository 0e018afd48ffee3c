using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Compaction;

/// <summary>
/// Runs a compaction schedule. The leader proposes the compactions, valid only in its own term. The other members only record revisions, so that any
/// of them can continue as the next leader. <see cref="Tick"/>: the timer.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="store">The store to compact.</param>
/// <param name="schedule">Decides when, and up to which revision.</param>
/// <param name="kind">"periodic" or "revision", for the log.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">Logs the compactions.</param>
internal sealed class AutoCompactor(
    MemberNode node, MvccStore store, ICompactionRetention schedule, string kind, TimeProvider clock, ILogger log)
{
    private readonly Lock _gate = new();

    /// <summary>The compactor that --auto-compaction-retention asks for; null if it asks for none.</summary>
    public static AutoCompactor? Create(CompactionRetention retention, MemberNode node, MvccStore store, TimeProvider clock, ILogger log)
    {
        if (retention.IsOff)
            return null;

        bool isPeriodic = retention.Period > TimeSpan.Zero;
        ICompactionRetention schedule = isPeriodic
            ? new PeriodicRetention(retention.Period, clock)
            : new RevisionRetention(retention.Revisions, clock);
        return new AutoCompactor(node, store, schedule, isPeriodic ? "periodic" : "revision", clock, log);
    }

    /// <summary>Called once per heartbeat interval.</summary>
    public void Tick()
    {
        Term led = node.LeadsIn;
        long? revision;
        lock (_gate)
            revision = schedule.Next(store.CurrentRevision, isPaused: led == default);

        if (revision is { } target)
            _ = CompactAsync(target, led);
    }

    private async Task CompactAsync(long revision, Term led)
    {
        CompactionLogMessages.CompactionStarting(log, kind, revision);
        long began = clock.GetTimestamp();
        bool succeeded = true;
        try
        {
            var request = new CompactionRequest { Revision = revision };
            await node.ProposeAsLeaderAsync(RaftCommand.Create(RaftCommandKind.Compaction, request.ToByteArray()), led);
        }
        catch (EtcdErrorException e) when (e.Error == EtcdErrors.Compacted)
        {
            // History is already compacted that far.
        }
        catch (EtcdErrorException e)
        {
            succeeded = false;
            CompactionLogMessages.CompactionFailed(log, kind, revision, schedule.RetryInterval.ToString(), e.Error.Text);
        }

        if (succeeded)
            CompactionLogMessages.CompactionCompleted(log, kind, revision, clock.GetElapsedTime(began).ToString());

        lock (_gate)
            schedule.Done(revision, succeeded);
    }
}
