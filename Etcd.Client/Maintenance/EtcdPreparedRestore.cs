namespace Etcd.Client;

/// <summary>
/// A snapshot that all members have loaded alongside their current state, ready to replace it. It uses disk space and memory on
/// each member, so disposing of this object discards it, unless the cluster has switched to it. The members also discard it
/// after half an hour, or when another restore is prepared.
/// <para>The schedules of Etcd.Client.Hosting keep their state: this client writes it back right after the switch.</para>
/// </summary>
/// <example>
/// <code>
/// await using FileStream backup = File.OpenRead("backup.db");
/// await using EtcdPreparedRestore prepared = await client.Maintenance.PrepareRestoreAsync(backup, cancellationToken: stopping);
/// EtcdRestoreResult restored = await prepared.SwitchAsync(cancellationToken: stopping);
/// Console.WriteLine($"{restored.Kept.KeyCount} leased keys were kept; revision {restored.ReplacedRevision} was the last one before");
/// </code>
/// </example>
public sealed class EtcdPreparedRestore : IAsyncDisposable
{
    private readonly IStagedRestore _staged;

    internal EtcdPreparedRestore(IStagedRestore staged, EtcdHeader header, long revision, long keyCount) =>
        (_staged, Header, Revision, KeyCount) = (staged, header, revision, keyCount);

    /// <summary>The member that responded, and the revision of the present state.</summary>
    public EtcdHeader Header { get; }

    /// <summary>The last revision in the snapshot.</summary>
    public long Revision { get; }

    /// <summary>The number of keys in the snapshot.</summary>
    public long KeyCount { get; }

    /// <summary>
    /// Atomically replaces the keys that have no lease with those of the snapshot, on all members. The cluster's leases and their keys stay
    /// as they are, and the snapshot's are omitted: no lock changes hands, and no old fencing token becomes valid.
    /// <para>Members, users, roles and alarms are kept. The revision keeps increasing and the earlier history is gone, so watches end with
    /// <see cref="EtcdCompactedException"/> or list their range again.</para>
    /// </summary>
    /// <param name="options">Options for the call; null for the defaults. There is a timeout only if they set one.</param>
    /// <param name="cancellationToken">Cancels the call. The cluster may have switched anyway.</param>
    /// <exception cref="EtcdException">
    /// The cluster has not switched, unless <see cref="EtcdException.OutcomeUnknown"/> is true. In that case, dispose of this
    /// object before you check the keys; after that, the switch can no longer happen.
    /// </exception>
    public ValueTask<EtcdRestoreResult> SwitchAsync(EtcdCallOptions? options = null, CancellationToken cancellationToken = default) =>
        _staged.SwitchAsync(keepsLeases: true, options, cancellationToken);

    /// <summary>
    /// Like <see cref="SwitchAsync"/>, but also replaces the leases and their keys. This evicts the holders of locks, revives released
    /// locks, and lets old fencing tokens pass, so stop the users of locks first.
    /// </summary>
    /// <inheritdoc cref="SwitchAsync" path="/*[not(self::summary)]"/>
    public ValueTask<EtcdRestoreResult> SwitchExactAsync(EtcdCallOptions? options = null, CancellationToken cancellationToken = default) =>
        _staged.SwitchAsync(keepsLeases: false, options, cancellationToken);

    /// <summary>Discards the snapshot on all members, unless the cluster has switched to it. Never throws.</summary>
    public ValueTask DisposeAsync() => _staged.DisposeAsync();
}

/// <summary>The result of a restore into a running cluster.</summary>
/// <param name="Header">The member that responded. Its revision is the first one of the restored state, above all earlier ones.</param>
/// <param name="ReplacedRevision">The last revision of the state that was replaced.</param>
public sealed record EtcdRestoreResult(EtcdHeader Header, long ReplacedRevision)
{
    /// <summary>The first revision of the restored state.</summary>
    public long Revision => Header.Revision;

    /// <summary>The cluster's leases and leased keys that <see cref="EtcdPreparedRestore.SwitchAsync"/> left unchanged.</summary>
    public EtcdLeasedKeys Kept { get; internal init; } = EtcdLeasedKeys.None;

    /// <summary>The snapshot's leases and leased keys that <see cref="EtcdPreparedRestore.SwitchAsync"/> did not revive.</summary>
    public EtcdLeasedKeys Omitted { get; internal init; } = EtcdLeasedKeys.None;

    /// <summary>The prefixes of the schedules that kept their state, so that no job runs again and no pause is lifted.</summary>
    public IReadOnlyList<EtcdKey> KeptSchedules { get; internal init; } = [];

    /// <summary>
    /// Warnings for the operator about schedules that were not kept, because only the snapshot had their state or a request failed.
    /// </summary>
    public IReadOnlyList<string> Warnings { get; internal init; } = [];
}
