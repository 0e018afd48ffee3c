using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.TestKit.Members;

/// <summary>Renewals in the forms that tests need.</summary>
internal static class Renewals
{
    /// <returns>The TTL as a client sees it: zero if the lease is gone.</returns>
    public static async Task<long> RenewAsync(this ILeaseRenewals renewals, LeaseId lease, CancellationToken cancellation) =>
        Math.Max(0, (await renewals.RenewAsync([lease], null, cancellation))[0]);

    /// <summary>Serves <see cref="IPeerCalls.RenewAsync"/> without HTTP.</summary>
    public static async Task<long[]> RenewAsync(this IPeerServices services, LeaseId[] leases, CancellationToken cancellation)
    {
        long[] ttls = new long[leases.Length];
        await services.RenewAsync(leases, ttls, cancellation);
        return RenewalResult.KnownPrefix(ttls);
    }
}
