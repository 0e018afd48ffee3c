using System.Collections.Concurrent;
using Etcd.Protocol.Errors;
using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Hashes;

namespace Etcd.Server.Integrity;

/// <summary>The hashes of this member and of the members that it is connected to.</summary>
internal sealed class MemberHashes(RepairParts parts) : IHashSource
{
    // The other members scan as much data, and may have slower disks. With the timeout alone, a large store would never return a hash in time.
    private const int TimesOwnHash = 4;

    // etcd and older versions read every value, however fast this member is with its stored checksums.
    private const long PeerBytesPerSecond = 100_000_000;

    // Several comparisons run concurrently, and may find the same corrupt member.
    private readonly ConcurrentDictionary<RaisedAlarm, bool> _raising = [];
    private long _ownHashTicks;

    /// <inheritdoc/>
    public MemberId Self => parts.Self;

    /// <inheritdoc/>
    public IReadOnlyList<HistoryHash> CompactionHashes => parts.Store.CompactionHashes;

    /// <inheritdoc/>
    public async Task<(HistoryHash Hash, long Revision)> HashAsync(CancellationToken cancellation)
    {
        long began = parts.Clock.GetTimestamp();
        (ReadStatus status, HistoryHash hash, long revision) = await parts.Store.HashKvAsync(0, readsValues: false, cancellation);
        Invariant.Check(status == ReadStatus.Ok, "the current revision can always be read");
        Volatile.Write(ref _ownHashTicks, parts.Clock.GetElapsedTime(began).Ticks);
        return (hash, revision);
    }

    /// <inheritdoc/>
    public async Task<HistoryHash?> HashAtAsync(long revision, CancellationToken cancellation) =>
        await parts.Store.HashKvAsync(revision, readsValues: false, cancellation) is { Status: ReadStatus.Ok } found ? found.Hash : null;

    /// <inheritdoc/>
    public async Task<IReadOnlyList<PeerHashAnswer>> AskPeersAsync(long revision, CancellationToken cancellation) =>
        await Task.WhenAll(parts.Cluster.Current.Members
            .Where(m => m.Id != parts.Self && m.PeerUrls.Count > 0)
            .Select(m => AskAsync(m, revision, cancellation)));

    /// <inheritdoc/>
    public async Task LinearizeAsync(CancellationToken cancellation) => await parts.Node.LinearizeAsync(cancellation);

    /// <inheritdoc/>
    public void RaiseCorrupt(MemberId member)
    {
        var alarm = new RaisedAlarm(member, AlarmKind.Corrupt);
        if (!_raising.TryAdd(alarm, true))
            return;

        if (parts.Machine.Alarms.Contains(alarm))
            _raising.TryRemove(alarm, out _);
        else
            _ = RaiseAsync(alarm);
    }

    private async Task<PeerHashAnswer> AskAsync(Member member, long revision, CancellationToken cancellation)
    {
        if (parts.Peers.ActiveFor(member.Id) is null)
            return new PeerHashAnswer(member.Id, member.PeerUrls, null);

        TimeSpan scan = new TimeSpan(TimesOwnHash * Volatile.Read(ref _ownHashTicks))
            + TimeSpan.FromSeconds(parts.Store.SizeInUseBytes / PeerBytesPerSecond);
        using var limit = new CancellationTokenSource(parts.RequestTimeout + scan, parts.Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        try
        {
            PeerHash hash = await parts.Calls.HashKvAsync(member.PeerUrls, revision, either.Token);
            return new PeerHashAnswer(member.Id, member.PeerUrls, hash);
        }
        catch (EtcdErrorException e)
        {
            return new PeerHashAnswer(member.Id, member.PeerUrls, null, e.Error);
        }
        catch (Exception e) when (e is PeerCallException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            IntegrityLog.HashUnavailable(parts.Log, parts.Self.ToString(), revision, member.Id.ToString(), e.Message);
            return new PeerHashAnswer(member.Id, member.PeerUrls, null);
        }
    }

    private async Task RaiseAsync(RaisedAlarm alarm)
    {
        try
        {
            await parts.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Alarm, AlarmCommands.Raise(alarm)));
        }
        catch (EtcdErrorException e)
        {
            IntegrityLog.RaiseFailed(parts.Log, alarm.Member.ToString(), e.Error.Text);
        }
        finally
        {
            // The alarm is applied by now, or its proposal has failed.
            _raising.TryRemove(alarm, out _);
        }
    }
}
