using System.Diagnostics.CodeAnalysis;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Wal;

namespace Etcd.Server.Composition;

/// <summary>
/// Connects the archive writer to a member. At startup, the member waits until its log has been checked against the archive. When it stops,
/// it archives its last writes.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A thread that the stop gave up on may still use the token, so its source is never disposed.")]
internal sealed class MemberArchive
{
    // A slow archive delays a start by at most this much. If the check fails later, it still stops the member.
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(10);

    private readonly MemberContext _context;
    private readonly MemberStorage _storage;
    private readonly ReplicatedState _state;
    private readonly MemberReplication _replication;
    private readonly CancellationTokenSource _abandoned = new();
    private Task? _checkWait;

    // In Unix milliseconds; negative while the peers are first being asked.
    private long _peersServedUntil;

    public MemberArchive(MemberContext context, MemberStorage storage, ReplicatedState state, MemberReplication replication, BackgroundMaintenance maintenance)
    {
        (_context, _storage, _state, _replication) = (context, storage, state, replication);
        Writer = OpenWriter(maintenance);
    }

    /// <summary>Null without --archive.</summary>
    public ArchiveWriter? Writer { get; }

    /// <summary>Whether the member must still refuse writes, because the check against the archive has neither finished nor timed out.</summary>
    public bool IsCheckPending => Writer is { Checked.IsCompleted: false } && _checkWait is not { IsCompletedSuccessfully: true };

    /// <summary>Notes until when peers with this history have served, in Unix milliseconds; null while they are first being asked. Any thread.</summary>
    public void NotePeersServed(long? until) => Volatile.Write(ref _peersServedUntil, until is { } time ? Math.Max(time, _peersServedUntil) : -1);

    /// <summary>Begins to wait for the check. The check may need a leader, so its timeout begins when <paramref name="started"/> completes.</summary>
    /// <returns>A task that completes when the check has finished or timed out; null without an archive.</returns>
    public Task? BeginCheckWait(Task started, CancellationToken stopping)
    {
        _checkWait = Writer is null ? null : WaitForCheckAsync(Writer, started, stopping);
        _ = _checkWait?.MayFailLate();
        return _checkWait;
    }

    /// <summary>Archives the last writes, within a time limit. Call it when no more entries are applied.</summary>
    public async Task FinishAsync()
    {
        if (Writer is null)
            return;

        // A member that stops during its replay has an old state.
        MemberNode node = _replication.Node;
        bool isSound = !node.Failed.IsFaulted && !node.IsCorrupt && node.Applied > _storage.RecoveredCommit;
        TimeSpan timeout = _context.Options.ArchivePace.StopTimeout;
        Task<string?> finished = LongRunningWork.RunAsync(() => Writer.Finish(isSound ? _state.Machine.ExportApplied : null), CancellationToken.None);
        await finished.WaitAtMostAsync(timeout, _context.Clock, CancellationToken.None);
        if ((finished.IsCompleted ? await finished : $"timed out after {GoDuration.ToText(timeout)}") is { } error)
            ArchiveLogMessages.Unfinished(_context.Logger, error);

        _abandoned.CancelInline();
    }

    private async Task WaitForCheckAsync(ArchiveWriter writer, Task started, CancellationToken stopping)
    {
        await started;
        do
        {
            await writer.Checked.WaitAtMostAsync(CheckTimeout, _context.Clock, stopping);
            stopping.ThrowIfCancellationRequested();
        }
        while (!writer.Checked.IsCompleted && writer.IsWatching);
    }

    private ArchiveWriter? OpenWriter(BackgroundMaintenance maintenance)
    {
        (MemberSettings settings, ServerOptions options, IFileSystem files) = (_context.Settings, _context.Options, _context.Host.Files);
        (TimeProvider clock, MemberId self, ClusterState cluster) = (_context.Clock, _storage.MemberId, _state.Cluster);
        bool isForced = _storage.Recovered.Forced is not null;
        IArchiveTarget? target = settings.ArchiveTarget(self, files, _abandoned.Token);
        if (target is null && !isForced)
            return null;

        // A forced start may omit --archive, and the next start may have it again.
        var bookmark = new ArchiveBookmark(files, settings.Folders.Member, options.Archive.Name, _storage.Recovered.IsNew, _abandoned.Token);
        if (isForced && (target is not null || bookmark.Lineage is not null))
            bookmark.Overrule();

        if (target is null)
            return null;

        _replication.History.Lineage = () => bookmark.MarkedLineage;
        MemberId[] here = options.AutoBootstrap
            ? [.. ClusterBootstrap.Listed(options).Select(static m => m.Id)]
            : [FounderIdAt(InitialCluster.Advertised(options))];
        var switched = new PinnedRestoreStates(clock);
        _state.Machine.AfterSwitch = switched.Add;
        return new ArchiveWriter(new ArchiveDependencies
        {
            Location = options.Archive,
            Target = target,
            Deletes = new ArchiveDeleter(target, options.ArchivePace, clock, _context.Logger),
            Options = options.ArchivePace with { ChunkBytes = Math.Min(options.ArchivePace.ChunkBytes, settings.Memory.ChunkBytes) },
            Node = _replication.Node,
            Store = _state.Store,
            Owner = new MemberMetadata(self, _storage.Recovered.ClusterId),
            // The membership in a copied data directory has the original's URLs, even for the member itself.
            Founders = () => options.AutoBootstrap ? here : [.. here, .. OtherMembers().Select(m => FounderIdAt(m.PeerUrls))],
            ConfiguredFounders = here,
            ListsAllMembers = options.AutoBootstrap,
            QuietTime = ClusterArchive.QuietTime(options),
            MayServeDespite = surplus => _replication.ApplyLifecycleRules(new ArchiveFacts(surplus, ServedUntil())),
            OnConflict = () => _storage.Starts.NoteOrigin(StartRecords.ArchiveConflict, clock),
            HasReplayed = () => _replication.HasReplayed,
            Terms = () => [.. _storage.Terms.Newest(MemberReport.TermsMax).Where(span => span.Term.Epoch == _replication.Node.Term.Epoch)],
            Knows = id => cluster.Current.Find(id) is not null || cluster.Current.Removed.Contains(id),
            Others = () => OtherMembers().Select(m => (m.Id, _replication.Peers.ActiveFor(m.Id))),
            Files = files,
            LogFolder = _storage.Recovered.Wal.Directory,
            Bookmark = bookmark,
            Export = _replication.ExportAsync,
            Hashes = maintenance.Hashes,
            Clock = clock,
            Logger = _context.Logger,
            Stopping = _context.Stopping,
            Abandoned = _abandoned.Token,
            Status = new ArchiveStatus(clock),
            PinnedRestores = switched,
        });
    }

    private IEnumerable<Member> OtherMembers() => _state.Members.Where(m => m.Id != _storage.MemberId);

    /// <summary>Returns the ID that a founding member with these peer URLs would have.</summary>
    private MemberId FounderIdAt(IEnumerable<string> urls) => ClusterIds.ForMember([.. urls], _context.Options.InitialClusterToken);

    /// <summary>
    /// Returns the last time at which this history is known to have served clients; null while the peers are being asked. The member's own
    /// last write does not count while the check is pending, because it may be a lease expiry.
    /// </summary>
    private long? ServedUntil() => Volatile.Read(ref _peersServedUntil) is >= 0 and var peers
        ? _storage.Contacts.Times.Values.Append(peers).Append(IsCheckPending ? 0 : _state.Store.Times.LastSecond * 1000).Max()
        : null;
}
