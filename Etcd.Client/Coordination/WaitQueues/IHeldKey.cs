namespace Etcd.Client;

/// <summary>The state behind an <see cref="EtcdLock"/>. Disposal releases the key.</summary>
internal interface IHeldKey : IAsyncDisposable
{
    EtcdKey Key { get; }

    long Revision { get; }

    EtcdCompare Exists { get; }

    CancellationToken LostToken { get; }

    bool IsLost { get; }
}

/// <summary>The state behind an <see cref="EtcdLeadership"/>.</summary>
internal interface ILeaderKey : IHeldKey
{
    TimeSpan Remaining { get; }

    ValueTask ProclaimAsync(EtcdValue value, CancellationToken cancellationToken);
}
