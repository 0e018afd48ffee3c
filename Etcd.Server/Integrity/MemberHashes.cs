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
internal sealed class MemberHashes(RepairDependencies dependencies) : IHashSource
{
    // The other members scan as much data, and may have slower disks. With the timeout alone, a large store would never return a hash in time.
    private const int TimesOwnHash = 4;

    // etcd reads every value, however fast this member is with its stored checksums.
    private const long PeerBytesPerSecond = 100_000_000;

    // Several comparisons run concurrently, and may find the same corrupt member.
    private readonly ConcurrentDictionary<RaisedAlarm, bool> _raising = [];
    private long _ownHashTicks;

    /// <inheritdoc/>
    public MemberId Self => dependencies.Self;

    /// <inheritdoc/>
    public IReadOnlyList<HistoryHash> CompactionHashes => dependencies.Store.CompactionHashes;

    /// <inheritdoc/>
    public async Task<(HistoryHash Hash, long Revision)> HashAsync(CancellationToken cancellation)
    {
        long began = dependencies.Clock.GetTimestamp();
        (ReadStatus status, HistoryHash hash, long revision) = await dependencies.Store.HashKvAsync(0, readsValues: false, cancellation);
        Invariant.Check(status == ReadStatus.Ok, "the current revision can always be read");
        Volatile.Write(ref _ownHashTicks, dependencies.Clock.GetElapsedTime(began).Ticks);
        return (hash, revision);
    }

    /// <inheritdoc/>
    public async Task<HistoryHash?> HashAtAsync(long revision, CancellationToken cancellation) =>
        await dependencies.Store.HashKvAsync(revision, readsValues: false, cancellation) is { Status: ReadStatus.Ok } found ? found.Hash : null;

    /// <inheritdoc/>
    public async Task<IReadOnlyList<PeerHashResponse>> AskPeersAsync(long revision, CancellationToken cancellation) =>
        await Task.WhenAll(dependencies.Cluster.Current.Members
            .Where(m => m.Id != dependencies.Self && m.PeerUrls.Count > 0)
            .Select(m => AskAsync(m, revision, cancellation)));

    /// <inheritdoc/>
    public async Task LinearizeAsync(CancellationToken cancellation) => await dependencies.Node.LinearizeAsync(cancellation);

    /// <inheritdoc/>
    public void RaiseCorrupt(MemberId member)
    {
        var alarm = new RaisedAlarm(member, AlarmKind.Corrupt);
        if (!_raising.TryAdd(alarm, true))
            return;

        if (dependencies.Machine.Alarms.Contains(alarm))
            _raising.TryRemove(alarm, out _);
        else
            _ = RaiseAsync(alarm);
    }

    private async Task<PeerHashResponse> AskAsync(Member member, long revision, CancellationToken cancellation)
    {
        if (dependencies.Peers.ActiveFor(member.Id) is null)
            return new PeerHashResponse(member.Id, member.PeerUrls, null);

        TimeSpan scan = new TimeSpan(TimesOwnHash * Volatile.Read(ref _ownHashTicks))
            + TimeSpan.FromSeconds(dependencies.Store.SizeInUseBytes / PeerBytesPerSecond);
        using var limit = new CancellationTokenSource(dependencies.RequestTimeout + scan, dependencies.Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        try
        {
            PeerHash hash = await dependencies.Calls.HashKvAsync(member.PeerUrls, revision, either.Token);
            return new PeerHashResponse(member.Id, member.PeerUrls, hash);
        }
        catch (EtcdErrorException e)
        {
            return new PeerHashResponse(member.Id, member.PeerUrls, null, e.Error);
        }
        catch (Exception e) when (e is PeerCallException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            IntegrityLogMessages.HashUnavailable(dependencies.Log, dependencies.Self.ToString(), revision, member.Id.ToString(), e.Message);
            return new PeerHashResponse(member.Id, member.PeerUrls, null);
        }
    }

    private async Task RaiseAsync(RaisedAlarm alarm)
    {
        try
        {
            await dependencies.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Alarm, AlarmCommands.Raise(alarm)));
        }
        catch (EtcdErrorException e)
        {
            IntegrityLogMessages.RaiseFailed(dependencies.Log, alarm.Member.ToString(), e.Error.Text);
        }
        finally
        {
            // The alarm is applied by now, or its proposal has failed.
            _raising.TryRemove(alarm, out _);
        }
    }
}
