using Etcd.Client;

namespace Etcd.Ctl.Concurrency;

/// <summary>Finds the elections whose name several services use by accident, for etcdctl and the browser.</summary>
internal static class ElectionClashes
{
    public static async Task<Dictionary<EtcdLockInfo, string>> FindAsync(IEtcdClient client, IEnumerable<EtcdLockInfo> locks, CancellationToken cancellation)
    {
        Dictionary<EtcdLockInfo, string> clashes = [];
        foreach (EtcdLockInfo info in locks.Where(static info => info is { Kind: EtcdLockKind.Election, Entries.Count: > 1, Name.IsEmpty: false }))
        {
            try
            {
                if (await client.GetElectionAsync(WorkNames.Quote(info.Name.ToString()), cancellation) is { Clash: { } clash })
                    clashes[info] = clash;
            }
            catch (EtcdAuthException)
            {
                // A role may cover only some of the candidates' keys.
            }
        }

        return clashes;
    }
}
