using System.Runtime.CompilerServices;
using Etcd.Client;
using Etcd.Protocol.Errors;

namespace Etcd.Browser.Permissions;

/// <summary>
/// A client that denies a read locally if the user lacks the permission. The settings API also looks in parent folders, and expects
/// denials there. If those reads reached a member, each would be an audit record in the user's name. It does not own
/// <paramref name="client"/>.
/// </summary>
internal sealed class PermittedClient(IEtcdClient client, Func<Access> access) : IEtcdClient
{
    public IEtcdKv Kv { get; } = new PermittedKv(client.Kv, access);

    public IEtcdWatch Watch => client.Watch;

    public IEtcdLeases Leases => client.Leases;

    public IEtcdCluster Cluster => client.Cluster;

    public IEtcdMaintenance Maintenance => client.Maintenance;

    public IEtcdAuth Auth => client.Auth;

    public IEtcdClient WithNamespace(EtcdKey prefix) => client.WithNamespace(prefix);

    public ValueTask DisposeAsync() => default;

    private sealed class PermittedKv(IEtcdKv kv, Func<Access> access) : IEtcdKv
    {
        public async ValueTask<EtcdKeyValue?> GetAsync(EtcdKey key, EtcdGetOptions? options, CancellationToken cancellationToken) =>
            await For([EtcdRange.Single(key)]).GetAsync(key, options, cancellationToken);

        public async ValueTask<EtcdRangeResult> GetRangeAsync(EtcdRange range, EtcdRangeOptions? options, CancellationToken cancellationToken) =>
            await For([range]).GetRangeAsync(range, options, cancellationToken);

        public async IAsyncEnumerable<EtcdPage> ListPagesAsync(
            EtcdRange range, EtcdListOptions? options, [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            await foreach (EtcdPage page in For([range]).ListPagesAsync(range, options, cancellationToken))
                yield return page;
        }

        public async ValueTask<long> CountAsync(EtcdRange range, EtcdGetOptions? options, CancellationToken cancellationToken) =>
            await For([range]).CountAsync(range, options, cancellationToken);

        public async ValueTask<EtcdTxnResult> CommitAsync(EtcdTxn transaction, EtcdCallOptions? options, CancellationToken cancellationToken) =>
            await For(ReadsOf(transaction)).CommitAsync(transaction, options, cancellationToken);

        public ValueTask<EtcdPutResult> PutAsync(EtcdKey key, EtcdValue value, EtcdPutOptions? options, CancellationToken cancellationToken) =>
            kv.PutAsync(key, value, options, cancellationToken);

        public ValueTask<EtcdDeleteResult> DeleteAsync(EtcdRange range, EtcdDeleteOptions? options, CancellationToken cancellationToken) =>
            kv.DeleteAsync(range, options, cancellationToken);

        public ValueTask<EtcdHeader> CompactAsync(long revision, EtcdCompactOptions? options, CancellationToken cancellationToken) =>
            kv.CompactAsync(revision, options, cancellationToken);

        public ValueTask<long> FindRevisionAsync(EtcdPointInTime at, EtcdCallOptions? options, CancellationToken cancellationToken) =>
            kv.FindRevisionAsync(at, options, cancellationToken);

        private static IEnumerable<EtcdRange> ReadsOf(EtcdTxn transaction) => transaction.ThenOperations.Concat(transaction.ElseOperations)
            .SelectMany(static op => op.Transaction is { } nested ? ReadsOf(nested) : op.Kind == EtcdOpKind.Get ? [op.Range] : [])
            .Concat(transaction.Conditions.Select(static condition => condition.Range));

        private IEtcdKv For(IEnumerable<EtcdRange> reads) =>
            reads.All(access().Readable.Covers) ? kv : throw EtcdModelFactory.Error(EtcdErrorId.PermissionDenied);
    }
}
