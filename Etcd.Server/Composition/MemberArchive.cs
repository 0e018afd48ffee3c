using System.Diagnostics.CodeAnalysis;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle;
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
    private readonly MemberContext _context;
    private readonly MemberStorage _storage;
    private readonly ReplicatedState _state;
    private readonly MemberReplication _replication;
    private readonly CancellationTokenSource _abandoned = new();
    private volatile TaskCompletionSource? _check;

    public MemberArchive(
        MemberContext context, MemberStorage storage, ReplicatedState state, MemberReplication replication, BackgroundMaintenance maintenance)
    {
        (_context, _storage, _state, _replication) = (context, storage, state, replication);
        Writer = OpenWriter(maintenance);
    }

    /// <summary>Null without --archive.</summary>
    public ArchiveWriter? Writer { get; }

    /// <summary>Completes when the archive no longer keeps the member from serving.</summary>
    public Task Checked => _check?.Task ?? Task.CompletedTask;

    public bool IsCheckPending => !Checked.IsCompleted;

    /// <summary>Keeps a member with an archive from serving until <see cref="EndCheck"/>. Call it before the start.</summary>
    public void BeginCheck() => _check = Writer is null ? null : TaskSource.New();

    public void EndCheck() => _check?.TrySetResult();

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

    private ArchiveWriter? OpenWriter(BackgroundMaintenance maintenance)
    {
        (MemberSettings settings, ServerOptions options, IFileSystem files) = (_context.Settings, _context.Options, _context.Host.Files);
        (TimeProvider clock, MemberId self) = (_context.Clock, _storage.MemberId);
        bool isForced = _storage.Recovered.Forced is not null;
        IArchiveTarget? target = settings.ArchiveTarget(self, files, _abandoned.Token);
        if (target is null && !isForced)
            return null;

        // A forced start may omit --archive, and the next start may have it again.
        var bookmark = new ArchiveBookmark(files, settings.Folders.Member, options.Archive.Name, _storage.Recovered.IsNew, _abandoned.Token);
        if (isForced && (target is not null || bookmark.Lineage is not null))
            bookmark.Overrule(TimelineName.Now(clock, _storage.Recovered.ClusterId, self), [Branches.Recovery]);

        if (target is null)
            return null;

        _replication.History.Lineage = () => bookmark.MarkedLineage;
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
            IsCheckPending = () => IsCheckPending,
            Terms = () => [.. _storage.Terms.Newest(MemberReport.TermsMax).Where(span => span.Term.Epoch == _replication.Node.Term.Epoch)],
            Others = () => _state.Members.Where(m => m.Id != self).Select(m => (m.Id, _replication.Peers.ActiveFor(m.Id))),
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
}
