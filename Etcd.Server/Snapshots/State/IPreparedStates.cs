using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Snapshots.State;

/// <summary>The states that are prepared to replace the keys and leases of the running cluster. Called by the apply thread.</summary>
internal interface IPreparedStates
{
    /// <summary>An implementation that never has a state.</summary>
    static IPreparedStates None { get; } = new NoStates();

    /// <summary>Takes a state to use it. Its file stays until <see cref="Forget"/>, because a restart may apply the command again.</summary>
    /// <exception cref="IOException">This member lacks the state, or it is corrupt.</exception>
    /// <exception cref="InvalidDataException">The state is corrupt.</exception>
    PreparedState Take(PreparedStateName name);

    /// <summary>Reports that a state was discarded without being used, so it can be deleted immediately.</summary>
    void Withdraw(LogIndex id);

    /// <summary>A checkpoint is durable. No entry up to it is applied again.</summary>
    /// <param name="checkpoint">The last entry in the checkpoint.</param>
    /// <param name="prepared">The state that the cluster could switch to after that entry; zero if there was none.</param>
    void Forget(LogIndex checkpoint, LogIndex prepared);

    private sealed class NoStates : IPreparedStates
    {
        public PreparedState Take(PreparedStateName name) => throw new IOException($"the snapshot {name} for the restore is missing");

        public void Withdraw(LogIndex id)
        {
        }

        public void Forget(LogIndex checkpoint, LogIndex prepared)
        {
        }
    }
}

/// <summary>A state that is loaded, but not yet in use.</summary>
/// <param name="Import">Its content.</param>
/// <param name="Leased">Its keys with leases.</param>
internal sealed record PreparedState(StateImport Import, IReadOnlyList<LeasedKey> Leased)
{
    /// <summary>The last revision.</summary>
    public long Revision { get; } = Import.Revision;

    /// <summary>Number of keys that exist at the last revision.</summary>
    public long Keys { get; } = Import.Store.NamedKeys;

    /// <summary>Size of the records.</summary>
    public long Bytes { get; } = Import.Store.RecordBytes;

    /// <summary>The memory of its leased keys in their leases.</summary>
    public long AttachedBytes { get; } = Leased.Sum(static leased => IndexMemory.OfLeasedKey(leased.Key.Length));
}
