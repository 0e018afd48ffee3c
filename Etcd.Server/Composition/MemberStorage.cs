using Etcd.Server.DataDirectory;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Composition;

/// <summary>A member's open data directory: the WAL, the store's files and the snapshots, and the small files beside them.</summary>
internal sealed class MemberStorage
{
    private readonly MemberContext _context;

    /// <summary>Opens and locks the data directory, or creates it.</summary>
    public MemberStorage(MemberContext context, ClusterBootstrap bootstrap, SlowRequestLogger slowRequests)
    {
        _context = context;
        (MemberSettings settings, ServerOptions options, IFileSystem files) = (context.Settings, context.Options, context.Host.Files);
        bool syncs = !options.UnsafeNoFsync;
        WalMetrics = new WalMetrics(context.Clock, slowRequests.Synced);
        PeerUrls = [.. options.InitialAdvertisePeerUrls.Select(static u => u.Text)];
        Recovered = MemberRecovery.Open(
            files,
            settings.Folders,
            bootstrap.Self with { ForcedUrls = options.AutoBootstrap ? PeerUrls : null },
            settings.Wal with { Metrics = WalMetrics },
            options.ForceNewCluster && !bootstrap.IsForceRefused,
            settings.Memory);
        Guard = new DirectoryGuard(Recovered.Wal, Recovered.Store, file => MemberLogMessages.DirectoryMissing(context.Logger, file));
        Starts = bootstrap.Starts ?? new StartRecords(files, settings.Folders.Member, syncs);
        Starts.MarkParticipating();
        RecordUnannouncedIncarnation(bootstrap.Self);
        TermsFile = new TermsFile(files, settings.Folders.Member, syncs);

        // A long log's entries lack their data until they are replayed.
        Terms = TermsFile.Load(Recovered.HasLongLog ? Recovered.Log with { Entries = [] } : Recovered.Log);
    }

    /// <summary>The state that was recovered at startup. It is replaced only while the member is being constructed.</summary>
    public RecoveredMember Recovered { get; private set; }

    public MemberId MemberId => Recovered.Id;

    /// <summary>The commit index that the WAL had at startup.</summary>
    public LogIndex RecoveredCommit => Recovered.Log.HardState.Commit;

    /// <summary>The peer URLs that this member advertises.</summary>
    public string[] PeerUrls { get; }

    public WalMetrics WalMetrics { get; }

    public DirectoryGuard Guard { get; }

    public StartRecords Starts { get; }

    public CommittedTerms Terms { get; }

    private TermsFile TermsFile { get; }

    public void SaveTerms() => TermsFile.Save(Terms);

    /// <summary>Loads the latest checkpoint or snapshot into the state machine, and replays a log that is too long to keep in memory.</summary>
    /// <returns>The corruption that was found in the store; null if there is none.</returns>
    public StoreException? LoadInto(ReplicatedState state)
    {
        StoreException? corruption = Recovered.InstallInto(state.Machine);
        LogTakeOver();
        state.Prepared.Recover(Recovered.Log.Applied, state.Machine.PreparedState);
        if (Recovered.HasLongLog)
        {
            RecoveredLog rest = StreamingLogReplay.Replay(
                _context.Host.Files, _context.Settings.Folders.Wal, Recovered.Log, state.Machine, state.Store, Terms, ref corruption);
            Recovered = Recovered with { Log = rest };
        }

        return corruption;
    }

    /// <summary>After --force-new-cluster, clears any verdict against the data and records that the flag has had its effect.</summary>
    public void CompleteForcedStart()
    {
        if (Recovered.Forced is null)
            return;

        Starts.ClearVerdict();
        Starts.MarkForceUsed();
    }

    /// <summary>Drops the recovered entries, which only recovery needs. Keeping them would hold the whole log in memory.</summary>
    public void ReleaseRecoveredEntries() => Recovered = Recovered with { Log = Recovered.Log with { Entries = [] } };

    /// <summary>Logs whether this is a first start, a restart or a forced restart.</summary>
    public void LogStart()
    {
        ILogger log = _context.Logger;
        if (Recovered.Repair is { } repair)
            MemberLogMessages.Repaired(log, repair.File, repair.Offset, repair.Backup);

        string cluster = Recovered.ClusterId.ToString("x", System.Globalization.CultureInfo.InvariantCulture);
        if (Recovered.Forced is { } forced)
        {
            MemberLogMessages.ForcedRestart(
                log, cluster, MemberId.ToString(), forced.Unconfirmed, forced.Removed.Select(m => m.ToString()), RecoveredCommit.Value);
        }
        else if (Recovered.IsNew)
        {
            MemberLogMessages.LocalMember(log, MemberId.ToString(), cluster);
        }
        else
        {
            MemberLogMessages.Restarting(log, cluster, MemberId.ToString(), RecoveredCommit.Value);
        }
    }

    private void LogTakeOver()
    {
        if (Recovered.Etcd is { } etcd)
        {
            MemberLogMessages.TookOver(
                _context.Logger, Recovered.EtcdFile.FilePath, Recovered.KeptEtcdFile!, etcd.ClusterVersion ?? "", etcd.Revision, etcd.Keys,
                etcd.Leases, etcd.Users, etcd.Membership.Members.Count, etcd.Mark.Index.Value, etcd.LogEnd.Value);
        }
        else if (Recovered.KeptEtcdFile is { } kept)
        {
            MemberLogMessages.PassedOver(_context.Logger, Recovered.EtcdFile.FilePath, kept);
        }
    }

    /// <summary>
    /// A sole founder and a restored member announce their first start to no peer. They still begin a new history, usually under the old
    /// IDs, so they need an incarnation that tells it from the old one.
    /// </summary>
    private void RecordUnannouncedIncarnation(MemberBootstrap self)
    {
        bool isSoleFounder = Recovered.IsNew && self.InitialMembers.Count == 1 && self.Id == Recovered.Id;
        // The term of a restored snapshot is 1 until the first election.
        bool isRestored = Recovered.Log is { HardState.Term.Value: 1, Snapshot.Configuration.Voters.Count: > 0 }
            && Starts.Incarnations().Count == 0 && Starts.Announced().Count == 0;
        if (isSoleFounder || isRestored)
            Starts.Remember([new(Recovered.Id, $"{_context.Clock.GetUtcNow().UtcTicks:x}")]);
    }
}
