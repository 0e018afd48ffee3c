using System.Collections.Concurrent;
using Etcd.Server.Alarms;
using Etcd.Server.Apply;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Corruption;
using Etcd.Server.Storage.Disk;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Integrity;

/// <summary>
/// Repairs the store on the disk. Data that is still in memory is written again without help. Lost records are restored with the whole state of
/// another member (<see cref="StateTransfer"/>), at an index not before what is applied here. The log stays, and with it the votes and all promises
/// to other members.
/// <para>If no member can be asked, this one logs it, raises a CORRUPT alarm about itself (<see cref="CorruptAlarm"/>), which stops writes
/// as in etcd, and keeps serving what can be read. It retries periodically, because members may come back.</para>
/// </summary>
internal sealed class StoreRepair(RepairDependencies dependencies)
{
    // A failed attempt may coincide with a leader change, and at startup the peers take a while to connect. An alarm stops the cluster,
    // so wait for several failures.
    private const int RefusalsBeforeAlarm = 3;
    private const int FailuresBeforeAlarm = 6;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(30);

    private readonly ConcurrentQueue<StoreCorruption> _found = new();
    private readonly WakeSignal _wake = new();
    private readonly StateTransfer _transfer = new(dependencies);
    private readonly CorruptAlarm _alarm = new(dependencies);
    private readonly TaskCompletionSource _wholePass = TaskSource.New();
    private readonly string _self = dependencies.Self.ToString();
    private int _failures;
    private int _refusals;

    // The cleanup after a repair is pending, from this run of the member or an earlier one.
    private bool _isCleanupPending = dependencies.Folder.WasRepaired;

    // An earlier run of the member found corruption that this run has not found yet.
    private bool _hasUnseenCorruption = dependencies.Folder.KnownCorruption is not null;

    // A complete scrub found no corruption.
    private bool _isIntact;

    private bool IsBroken => dependencies.Store.IsCorrupt || dependencies.Node.IsCorrupt;

    /// <summary>Reports corruption, once per location. Any thread; returns immediately.</summary>
    public void OnCorruption(StoreCorruption damage)
    {
        dependencies.Metrics.Corruptions.Add();
        RepairLogMessages.Found(dependencies.Log, _self, damage.File, damage.Offset ?? -1, damage.IsLost, damage.Reason);
        _found.Enqueue(damage);
        _wake.Set();
    }

    /// <summary>Reports that a scrub has read everything on the disk. Any thread.</summary>
    public void OnPassEnded()
    {
        if (!IsBroken)
            _wholePass.TrySetResult();
    }

    /// <summary>Repairs corruption until cancelled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            while (true)
            {
                await WaitAsync(stop);
                _wake.Reset();
                while (_found.TryDequeue(out StoreCorruption? damage))
                    await RepairAsync(damage, stop);
            }
        }
        catch (OperationCanceledException)
        {
            // The member is stopping.
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            // Not one of the failures that a repair can expect.
            dependencies.Node.Fail(e);
        }
    }

    /// <summary>Waits until corruption is reported. Meanwhile, finishes the cleanup after an earlier repair.</summary>
    private async Task WaitAsync(CancellationToken stop)
    {
        Task found = _wake.WaitAsync(stop);
        if (_hasUnseenCorruption)
        {
            await Task.WhenAny(found, _wholePass.Task);
            _hasUnseenCorruption = found.IsCompleted;
            _isCleanupPending = _isIntact = !_hasUnseenCorruption;
        }

        for (TimeSpan pause = FirstPause; _isCleanupPending && !found.IsCompleted; pause = Longer(pause))
        {
            if (await _alarm.TryDisarmAsync(stop))
            {
                dependencies.Folder.ForgetCorruption(_isIntact);
                _isCleanupPending = false;
                break;
            }

            await found.WaitAtMostAsync(pause, dependencies.Clock, stop);
            stop.ThrowIfCancellationRequested();
        }

        await found;
    }

    private async Task RepairAsync(StoreCorruption damage, CancellationToken stop)
    {
        if (!damage.IsLost && !IsBroken)
            await RepairFromMemoryAsync(damage.File, stop);

        if (IsBroken)
        {
            _hasUnseenCorruption = _isIntact = false;
            dependencies.Folder.NoteCorruption(damage);
            await RepairFromMembersAsync(stop);
            _isCleanupPending = true;
        }
    }

    private async Task RepairFromMemoryAsync(string file, CancellationToken stop)
    {
        for (TimeSpan pause = FirstPause; !IsBroken; pause = Longer(pause))
        {
            try
            {
                Task again = dependencies.Machine.RewriteFileAsync(file);
                dependencies.Node.ExpectMaintenance();
                await again.WaitAsync(stop);
                dependencies.Metrics.RepairsFromMemory.Add();
                RepairLogMessages.RepairedFromMemory(dependencies.Log, _self, file);
                return;
            }
            catch (IOException e)
            {
                dependencies.Metrics.RepairFailures.Add();
                RepairLogMessages.MemoryRepairFailed(dependencies.Log, _self, file, e.Message);
            }

            await Task.Delay(pause, dependencies.Clock, stop);
        }
    }

    private async Task RepairFromMembersAsync(CancellationToken stop)
    {
        TimeSpan pause = FirstPause;
        _refusals = 0;
        _failures = 0;
        while (!await TryAsync(stop))
        {
            dependencies.Metrics.RepairFailures.Add();
            if (_refusals >= RefusalsBeforeAlarm || _failures >= FailuresBeforeAlarm || !Others().Any())
                _alarm.Raise();

            await Task.Delay(pause, dependencies.Clock, stop);
            pause = Longer(pause);
        }
    }

    private async Task<bool> TryAsync(CancellationToken stop)
    {
        Member[] sources = [.. Others().Where(CanBeAsked).OrderByDescending(m => m.Id == dependencies.Node.Leader)];
        if (sources.Length == 0)
        {
            if (_failures++ == 0)
                RepairLogMessages.NoSource(dependencies.Log, _self, dependencies.Cluster.Current.Members.Count);

            return !IsBroken;
        }

        await _transfer.HandOverAsync(sources, stop);
        var results = new List<TransferResult>();
        foreach (Member source in sources)
        {
            if (!IsBroken)
                break;

            results.Add(await _transfer.TakeFromAsync(source, stop));
            if (results[^1] == TransferResult.Taken)
                return true;

            if (results[^1] == TransferResult.NoSpace)
            {
                // Any other member's state is as large, and the member would scan all its records before the lack of space shows here.
                break;
            }
        }

        if (!IsBroken)
        {
            RepairLogMessages.RepairedBySnapshot(dependencies.Log, _self);
            return true;
        }

        // A busy member will be free later, and a full disk here is no fault of the others. Neither justifies an alarm, which stops the cluster.
        if (!results.Exists(r => r is TransferResult.Busy or TransferResult.NoSpace))
        {
            _failures++;
            _refusals += results.Contains(TransferResult.Failed) ? 1 : 0;
        }

        return false;
    }

    // Never copy the state of a member with a CORRUPT alarm: two of three members would then have the wrong data.
    private bool CanBeAsked(Member member) =>
        dependencies.Peers.ActiveFor(member.Id) is not null && !dependencies.Machine.Alarms.Contains(new RaisedAlarm(member.Id, AlarmKind.Corrupt));

    private IEnumerable<Member> Others() => dependencies.Cluster.Current.Members.Where(m => m.Id != dependencies.Self && m.PeerUrls.Count > 0);

    private static TimeSpan Longer(TimeSpan pause) => pause * 2 < PauseMax ? pause * 2 : PauseMax;
}

/// <summary>The components of the member that a repair uses.</summary>
internal sealed record RepairDependencies
{
    public required MemberId Self { get; init; }

    public required MemberNode Node { get; init; }

    public required StateMachine Machine { get; init; }

    public required MvccStore Store { get; init; }

    public required StoreFolder Folder { get; init; }

    public required ClusterState Cluster { get; init; }

    /// <summary>Tells which members are connected.</summary>
    public required IPeerTransport Peers { get; init; }

    /// <summary>Sends requests to them.</summary>
    public required IPeerCalls Calls { get; init; }

    public required Io.IFileSystem Files { get; init; }

    /// <summary>The folder for downloaded states.</summary>
    public required string SnapshotFolder { get; init; }

    /// <summary>The hashes of this member and the others; created from the other dependencies.</summary>
    public IHashSource Hashes { get; init; } = null!;

    public required TimeSpan RequestTimeout { get; init; }

    public required IntegrityMetrics Metrics { get; init; }

    public required TimeProvider Clock { get; init; }

    public required ILogger Log { get; init; }
}
