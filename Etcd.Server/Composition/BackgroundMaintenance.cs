using Etcd.Server.Admission;
using Etcd.Server.Compaction;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Integrity;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Quota.Monitor;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Corruption;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Composition;

/// <summary>A member's background maintenance: space monitoring, automatic compaction, integrity checks and repair.</summary>
internal sealed class BackgroundMaintenance
{
    // The quota's name in etcd's log.
    private const string QuotaName = "v3-applier";

    private readonly ServerOptions _options;
    private readonly ClusterState _cluster;
    private readonly SpaceQuota _quota;
    private readonly AdmissionControl _admission;
    private readonly MvccStore _store;
    private readonly ILogger _log;
    private readonly SpaceMonitor _space;
    private readonly AutoCompactor? _compactor;
    private readonly IntegrityMonitor _integrity;
    private readonly StoreRepair _repair;
    private readonly TickGate _gate = new();
    private readonly Action _tick;
    private Task _running = Task.CompletedTask;

    /// <summary>Builds the components; nothing runs yet.</summary>
    public BackgroundMaintenance(ServerOptions options, SpaceQuota quota, SpaceReserve reserve, AdmissionControl admission, RepairDependencies dependencies)
    {
        (MemberNode node, MvccStore store, MemberId self) = (dependencies.Node, dependencies.Store, dependencies.Self);
        (TimeProvider clock, ILogger log) = (dependencies.Clock, dependencies.Log);
        _options = options;
        _cluster = dependencies.Cluster;
        _quota = quota;
        _admission = admission;
        _store = store;
        _log = log;
        _space = new SpaceMonitor(node, self, dependencies.Cluster, dependencies.Machine.Alarms, quota, options.QuotaAutoDisarm, clock, log) { Reserve = reserve };
        _tick = TickOnce;
        _compactor = AutoCompactor.Create(options.AutoCompaction, node, store, clock, log);
        var hashes = new MemberHashes(dependencies);
        Hashes = hashes;
        _integrity = new IntegrityMonitor(
            node,
            hashes,
            new IntegrityOptions(options.CorruptCheckTime, options.CompactHashCheck, options.CompactHashCheckTime),
            dependencies.RequestTimeout,
            clock,
            log);
        _repair = new StoreRepair(dependencies with { Hashes = hashes });
        Scrub = new ScrubScheduler(store, self, options.ScrubInterval, options.ScrubBytesPerSecond, dependencies.Folder.KnownCorruption, clock, log)
        {
            PassEnded = _repair.OnPassEnded,
        };
        if (dependencies.Folder.ManifestCorruption is { } damage)
            _repair.OnCorruption(new StoreCorruption(damage.File, damage.Offset, damage.Message, IsLost: false));
    }

    /// <summary>The hashes of all members.</summary>
    public IHashSource Hashes { get; }

    /// <summary>Reads everything on the disk in the background; run by the store's disk thread.</summary>
    public ScrubScheduler Scrub { get; }

    /// <summary>Reports corruption on the disk. Any thread.</summary>
    public void OnCorruption(StoreCorruption damage) => _repair.OnCorruption(damage);

    /// <summary>Starts the background work.</summary>
    public void Start(CancellationToken stop)
    {
        LogQuota();
        _running = Task.WhenAll(_integrity.RunAsync(stop), _repair.RunAsync(stop));
    }

    /// <summary>Compares this member's data with the others' before it serves; see <see cref="IntegrityMonitor.CheckAtStartAsync"/>.</summary>
    public Task CheckAtStartAsync(CancellationToken stop) => _options.InitialCorruptCheck && _cluster.Current.Members.Count > 1
        ? _integrity.CheckAtStartAsync(stop)
        : Task.CompletedTask;

    /// <inheritdoc cref="IntegrityMonitor.OnPeerReached"/>
    public void OnPeerReached() => _integrity.OnPeerReached();

    /// <summary>Called by the timer once per heartbeat interval, even while the last call is still running; see <see cref="TickGate"/>.</summary>
    public void Tick() => _gate.Run(_tick);

    /// <summary>Completes when the work that <see cref="Start"/> began has ended.</summary>
    public Task EndedAsync() => _running;

    private void TickOnce()
    {
        _space.Tick();
        _admission.Tick(_quota.HeldBytes);
        _store.ResizeCache(_admission.Budget.CacheBytes(_quota.HeldBytes));
        _compactor?.Tick();
    }

    private void LogQuota()
    {
        string size = _quota.IsLimited ? HumanBytes.Of(_quota.Bytes) : "";
        if (!_quota.IsLimited)
        {
            QuotaLogMessages.QuotaDisabled(_log, QuotaName, _quota.Bytes);
            return;
        }

        if (_options.QuotaBackendBytes == 0)
        {
            QuotaLogMessages.QuotaDefault(_log, QuotaName, _quota.Bytes, size);
            return;
        }

        if (_quota.Bytes > Limits.QuotaBytesSupportedMax)
        {
            QuotaLogMessages.QuotaLarge(
                _log, QuotaName, _quota.Bytes, size, Limits.QuotaBytesSupportedMax, HumanBytes.Of(Limits.QuotaBytesSupportedMax));
        }

        QuotaLogMessages.QuotaEnabled(_log, QuotaName, _quota.Bytes, size);
    }
}
