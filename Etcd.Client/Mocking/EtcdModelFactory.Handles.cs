namespace Etcd.Client;

/// <content>Objects that are held, and then disposed of.</content>
public static partial class EtcdModelFactory
{
    /// <summary>Creates a held lock. On a test server, its <see cref="EtcdLock.StillHeld"/> passes if it was obtained while the lock was held.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="fencingRevision">Its fencing token.</param>
    /// <param name="onDispose">Called once, when it is released.</param>
    /// <param name="lostToken">Cancel it to lose the lock.</param>
    public static EtcdLock Lock(EtcdKey key, long fencingRevision = 1, Action? onDispose = null, CancellationToken lostToken = default) =>
        new(new FakeKey(key, fencingRevision, null, onDispose, lostToken));

    /// <summary>Creates a won leadership. Its <see cref="EtcdLeadership.StillHeld"/> works like that of a lock from this class.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="fencingRevision">Its fencing token.</param>
    /// <param name="remaining">The time left, which does not run down; null for 15 seconds.</param>
    /// <param name="onProclaim">Called with each proclaimed value.</param>
    /// <param name="onDispose">Called once, when the leader resigns.</param>
    /// <param name="lostToken">Cancel it to lose the leadership.</param>
    public static EtcdLeadership Leadership(
        EtcdKey key,
        long fencingRevision = 1,
        TimeSpan? remaining = null,
        Action<EtcdValue>? onProclaim = null,
        Action? onDispose = null,
        CancellationToken lostToken = default) =>
        new(new FakeKey(key, fencingRevision, onProclaim, onDispose, lostToken) { Remaining = OrDefault(remaining) });

    /// <summary>Creates a lease keeper.</summary>
    /// <param name="lease">Its lease.</param>
    /// <param name="timeToLive">The time to live, which does not run down; null for 15 seconds.</param>
    /// <param name="onDispose">Called once, on disposal.</param>
    /// <param name="lostToken">Cancel it to lose the lease.</param>
    public static EtcdLeaseKeeper LeaseKeeper(
        EtcdLeaseId lease, TimeSpan? timeToLive = null, Action? onDispose = null, CancellationToken lostToken = default)
    {
        var fake = new FakeLease(onDispose, lostToken) { Remaining = OrDefault(timeToLive) };
        return new(fake, new KeptLease(lease), fake.Loss);
    }

    /// <summary>Creates a session. Locks, elections and barriers need a real one: with this one, they throw <see cref="NotSupportedException"/>.</summary>
    /// <param name="client">Its client, usually a mock. The session does not call it.</param>
    /// <param name="lease">Its lease.</param>
    /// <param name="timeToLive">The time to live, which does not run down; null for 15 seconds.</param>
    /// <param name="onDispose">Called once, on disposal, unless the session was orphaned.</param>
    /// <param name="lostToken">Cancel it to lose the session.</param>
    public static EtcdSession Session(
        IEtcdClient client, EtcdLeaseId lease, TimeSpan? timeToLive = null, Action? onDispose = null, CancellationToken lostToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return new(null, LeaseKeeper(lease, timeToLive, onDispose, lostToken), client, default);
    }

    /// <summary>Creates a started watch.</summary>
    /// <param name="batches">What it reports, for example from a channel that the test writes to.</param>
    /// <param name="startRevision">The first revision that it can report.</param>
    /// <param name="onDispose">Called once, on disposal. Complete the channel here to end the enumeration.</param>
    public static EtcdWatcher Watcher(IAsyncEnumerable<EtcdWatchBatch> batches, long startRevision = 1, Action? onDispose = null) =>
        new(Argument.Required(batches), startRevision, onDispose);

    /// <summary>Creates a snapshot stream.</summary>
    /// <param name="content">Any bytes: they need no hash.</param>
    /// <param name="version">The storage version; null for none.</param>
    public static EtcdSnapshotStream SnapshotStream(ReadOnlyMemory<byte> content, string? version = null) => new(content, version ?? "");

    /// <summary>Creates a prepared restore.</summary>
    /// <param name="onSwitch">Returns the result of a switch, or throws. Its argument says whether the leases are kept.</param>
    /// <param name="revision">The last revision in the snapshot.</param>
    /// <param name="keyCount">The number of keys in the snapshot.</param>
    /// <param name="currentRevision">The store's revision.</param>
    /// <param name="onDiscard">Called once, on disposal without a switch.</param>
    public static EtcdPreparedRestore PreparedRestore(
        Func<bool, EtcdRestoreResult> onSwitch, long revision = 1, long keyCount = 0, long currentRevision = 1, Action? onDiscard = null) =>
        new(new FakeRestore(Argument.Required(onSwitch), onDiscard), HeaderAt(currentRevision), revision, keyCount);

    private static TimeSpan OrDefault(TimeSpan? timeToLive) => timeToLive ?? TimeSpan.FromSeconds(15);
}
