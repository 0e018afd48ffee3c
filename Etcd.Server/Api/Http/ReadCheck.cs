using Etcd.Protocol.Errors;
using Etcd.Server.Apply;
using Etcd.Server.Storage;

namespace Etcd.Server.Api.Http;

/// <summary>Checks that this member can serve a read.</summary>
internal static class ReadCheck
{
    private static readonly byte[] SmallestKey = [0];

    /// <summary>Reads a key; returns the error's text, or null. A serializable read needs only this member's own state.</summary>
    public static async Task<string?> RunAsync(ApiContext api, bool serializable, CancellationToken cancellation)
    {
        try
        {
            if (!serializable)
                await api.Reads.LinearizeAsync(cancellation);

            return api.Reads.Store.Range(new RangeQuery { Key = SmallestKey, KeysOnly = true, Limit = 1 }, new RangeResult()).ToError()?.Text;
        }
        catch (EtcdErrorException e)
        {
            return api.Status.Outage is { } outage && outage.Refusal == e.Error ? outage.Text : e.Error.Text;
        }
        catch (OperationCanceledException)
        {
            return EtcdErrors.Timeout.Text;
        }
    }
}
