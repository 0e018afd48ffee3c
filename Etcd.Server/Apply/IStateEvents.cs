using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Apply;

/// <summary>Events that a state machine and its store report to their member. On the apply thread unless noted.</summary>
internal interface IStateEvents : IStoreEvents
{
    /// <summary>Ignores all events.</summary>
    static new IStateEvents None { get; } = new Silence();

    /// <summary>Work on the store's files stopped because the disk is full. Nothing is lost, and it will be retried.</summary>
    void OnStoreDiskFull()
    {
    }

    void OnCompacted(CompletedCompaction end)
    {
    }

    /// <summary>A prepared state has replaced all keys and leases.</summary>
    /// <param name="state">The state.</param>
    /// <param name="replaced">The last revision of the replaced ones.</param>
    /// <param name="revision">The first revision of the new ones.</param>
    /// <param name="keptLeases">Whether the current leases and their keys were kept.</param>
    void OnStateSwitched(PreparedStateName state, long replaced, long revision, bool keptLeases)
    {
    }

    private sealed class Silence : IStateEvents;
}
