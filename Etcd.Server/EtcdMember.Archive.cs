using Etcd.Server.Archive;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Wal;

namespace Etcd.Server;

/// <content>How the archive's writer is connected to the member, and ends with it.</content>
internal sealed partial class EtcdMember
{
    // A slow archive delays a start by this much. Its proof still stops the member later.
    private static readonly TimeSpan ArchiveCheckTimeout = TimeSpan.FromSeconds(10);

    // Never disposed: a thread that the stop gave up on may still use its token.
    private readonly CancellationTokenSource _archiveAbandoned = new();

    private Task? _archiveWait;
    private long _peersServedUntil;

    /// <inheritdoc/>
    public bool AwaitsArchive => _archive is { Checked.IsCompleted: false } && _archiveWait is not { IsCompletedSuccessfully: true };

    /// <summary>Notes until when peers with this history have served, in Unix milliseconds; null while they are first being asked. Any thread.</summary>
    public void NotePeersServed(long? until) => Volatile.Write(ref _peersServedUntil, until is { } time ? Math.Max(time, _peersServedUntil) : -1);

    /// <summary>The check may need a leader, so its time begins once there is one.</summary>
    private async Task WaitForArchiveAsync(ArchiveWriter archive, CancellationToken stopping)
    {
        await _started.Task;
        do
        {
            await archive.Checked.WaitAtMostAsync(ArchiveCheckTimeout, _clock, stopping);
            stopping.ThrowIfCancellationRequested();
        }
        while (!archive.Checked.IsCompleted && archive.IsWatching);
    }

    private ArchiveWriter? OpenArchive()
    {
        IArchiveTarget? target = _settings.ArchiveTarget(MemberId, _host.Files, _archiveAbandoned.Token);
        if (target is null && _recovered.Forced is null)
            return null;

        // A forced start may leave out --archive, and the next start have it again.
        var bookmark = new ArchiveBookmark(_host.Files, _settings.Folders.Member, _options.Archive.Name, _recovered.IsNew, _archiveAbandoned.Token);
        if (_recovered.Forced is not null && (target is not null || bookmark.Lineage is not null))
            bookmark.Overrule();

        if (target is null)
            return null;

        MemberId[] here = _options.AutoBootstrap
            ? [.. ClusterBootstrap.Listed(_options).Select(static m => m.Id)]
            : [FounderAt(InitialCluster.Advertised(_options))];
        var switched = new SwitchedStates(_clock);
        _machine.AfterSwitch = switched.Add;
        return new ArchiveWriter(new ArchiveParts
        {
            Place = _options.Archive,
            Target = target,
            Deletes = new ArchiveDeletes(target, _options.ArchivePace, _clock, _log),
            Options = _options.ArchivePace with { PieceBytes = Math.Min(_options.ArchivePace.PieceBytes, _settings.Memory.PieceBytes) },
            Node = _node,
            Store = Store,
            Owner = new MemberMetadata(MemberId, ClusterId),
            // A copy's data has the original's URLs, even for the member itself.
            Founders = () => _options.AutoBootstrap ? here : [.. here, .. Members.Where(m => m.Id != MemberId).Select(m => FounderAt(m.PeerUrls))],
            Here = here,
            ListsAllMembers = _options.AutoBootstrap,
            QuietTime = ClusterArchive.QuietTime(_options),
            MayServeDespite = surplus => Judge(new ArchiveFacts(surplus, ServedUntil())),
            OnConflict = () => _starts.NoteOrigin(StartRecords.ArchiveConflict, _clock),
            HasReplayed = () => HasReplayed,
            Terms = () => [.. _terms.Newest(MemberReport.TermsMax).Where(span => span.Term.Epoch == _node.Term.Epoch)],
            Knows = id => _cluster.Current.Find(id) is not null || _cluster.Current.Removed.Contains(id),
            Others = () => Members.Where(m => m.Id != MemberId).Select(m => (m.Id, _peers.ActiveFor(m.Id))),
            Files = _host.Files,
            LogFolder = _recovered.Wal.Directory,
            Bookmark = bookmark,
            Export = ExportAsync,
            Hashes = _upkeep.Hashes,
            Clock = _clock,
            Logger = _log,
            Stopping = _stopping.Token,
            Abandoned = _archiveAbandoned.Token,
            Status = new ArchiveStatus(_clock),
            Switched = switched,
        });
    }

    private MemberId FounderAt(IEnumerable<string> urls) => ClusterIds.ForMember([.. urls], _options.InitialClusterToken);

    /// <summary>While the member refuses clients, its only writes are lease expiries.</summary>
    private long? ServedUntil() => Volatile.Read(ref _peersServedUntil) is >= 0 and var peers
        ? Contacts.Times.Values.Append(peers).Append(AwaitsArchive ? 0 : Store.Times.LastSecond * 1000).Max()
        : null;

    /// <summary>Archives the last writes, within a time limit. Nothing is applied any more.</summary>
    private async Task FinishArchiveAsync()
    {
        if (_archive is null)
            return;

        // A member that stops during its replay has an old state.
        bool isSound = !_node.Failed.IsFaulted && !_node.IsDamaged && _node.Applied > _recovered.Log.HardState.Commit;
        Task<string?> finished = LongWork.RunAsync(() => _archive.Finish(isSound ? _machine.ExportApplied : null), CancellationToken.None);
        await finished.WaitAtMostAsync(_options.ArchivePace.StopTimeout, _clock, CancellationToken.None);
        if ((finished.IsCompleted ? await finished : $"timed out after {GoDuration.ToText(_options.ArchivePace.StopTimeout)}") is { } error)
            ArchiveLog.Unfinished(_log, error);

        _archiveAbandoned.CancelInline();
    }
}
