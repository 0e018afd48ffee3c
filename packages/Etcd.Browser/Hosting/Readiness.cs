using Etcd.Browser.Stores;
using Etcd.Client;
using Etcd.Protocol.Errors;

namespace Etcd.Browser.Hosting;

/// <summary>Serves /ready: whether the page can reach the store with the endpoints, certificates and user that it was started with.</summary>
internal static class Readiness
{
    private static readonly EtcdCallOptions Brief = new() { Timeout = TimeSpan.FromSeconds(5) };

    public static async Task<IResult> CheckAsync(EtcdBrowserOptions options, CancellationToken cancellationToken)
    {
        using IDisposable untraced = Untraced.Begin();
        await using var client = new EtcdClient(options.Store);
        try
        {
            await client.Cluster.ListMembersAsync(linearizable: false, Brief, cancellationToken);
        }
        catch (EtcdException e) when (e.ErrorId is EtcdErrorId.UserEmpty or EtcdErrorId.PermissionDenied)
        {
            // The store responded, and people can sign in.
        }
        catch (EtcdException e)
        {
            return Results.Text(e.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
        }

        return Results.Text("ready");
    }
}
