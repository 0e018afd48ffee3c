using Etcd.Client;

namespace Etcd.Browser.Tests.Keys;

/// <summary>Passes requests on, and remembers how many keys each answer to a read had.</summary>
internal sealed class RecordingKv(IEtcdKv kv) : IEtcdKv
{
    public List<int> Answers { get; } = [];

    public ValueTask<EtcdKeyValue?> GetAsync(EtcdKey key, EtcdGetOptions? options = null, CancellationToken cancellationToken = default) =>
        kv.GetAsync(key, options, cancellationToken);

    public async ValueTask<EtcdRangeResult> GetRangeAsync(EtcdRange range, EtcdRangeOptions? options = null, CancellationToken cancellationToken = default)
    {
        EtcdRangeResult result = await kv.GetRangeAsync(range, options, cancellationToken);
        Assert.All(result.Items, static i => Assert.True(i.Value.IsEmpty, "a list needs no values"));
        Answers.Add(result.Items.Count);
        return result;
    }

    public IAsyncEnumerable<EtcdPage> ListPagesAsync(EtcdRange range, EtcdListOptions? options = null, CancellationToken cancellationToken = default) =>
        throw new InvalidOperationException("A whole range is never read.");

    public ValueTask<long> CountAsync(EtcdRange range, EtcdGetOptions? options = null, CancellationToken cancellationToken = default) =>
        kv.CountAsync(range, options, cancellationToken);

    public ValueTask<EtcdPutResult> PutAsync(EtcdKey key, EtcdValue value, EtcdPutOptions? options = null, CancellationToken cancellationToken = default) =>
        kv.PutAsync(key, value, options, cancellationToken);

    public ValueTask<EtcdDeleteResult> DeleteAsync(EtcdRange range, EtcdDeleteOptions? options = null, CancellationToken cancellationToken = default) =>
        kv.DeleteAsync(range, options, cancellationToken);

    public ValueTask<EtcdTxnResult> CommitAsync(EtcdTxn transaction, EtcdCallOptions? options = null, CancellationToken cancellationToken = default) =>
        kv.CommitAsync(transaction, options, cancellationToken);

    public ValueTask<EtcdHeader> CompactAsync(long revision, EtcdCompactOptions? options = null, CancellationToken cancellationToken = default) =>
        kv.CompactAsync(revision, options, cancellationToken);

    public ValueTask<long> FindRevisionAsync(EtcdPointInTime at, EtcdCallOptions? options, CancellationToken cancellationToken) =>
        kv.FindRevisionAsync(at, options, cancellationToken);
}
