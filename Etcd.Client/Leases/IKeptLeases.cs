namespace Etcd.Client;

/// <summary>The state behind an <see cref="EtcdLeaseKeeper"/>.</summary>
internal interface IKeptLeases
{
    TimeSpan TimeToLiveOf(KeptLease lease);

    TimeSpan RemainingOf(KeptLease lease);

    void Remove(EtcdLeaseKeeper keeper);
}
