using Etcd.Protocol.Errors;
using Etcd.Server.Node;
using Grpc.Core;

namespace Etcd.Server.Api.Concurrency;

/// <summary>
/// Errors of the lock and election services. etcd implements these as a client of itself, which loses the status codes: everything
/// is Unknown, and clients look at the text.
/// </summary>
internal static class ConcurrencyErrors
{
    public static RpcException NoLeader() => Unknown("election: no leader");

    /// <summary>The caller does not lead the election (any more).</summary>
    public static RpcException NotLeader() => Unknown("election: not leader");

    /// <summary>The lease or the queued key was gone when the waiter reached the front of the queue.</summary>
    public static RpcException SessionExpired() => Unknown("mutex: session is expired");

    /// <summary>The request lacks the leader key.</summary>
    public static RpcException MissingLeader() => Unknown("\"leader\" field must be provided");

    /// <summary>Runs a call and converts its errors to etcd's status code, except those after which clients should try another member.</summary>
    public static async Task<T> Run<T>(Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (EtcdErrorException e) when (e.Error != EtcdErrors.Stopped && e.Error != EtcdErrors.Canceled && !Outage.IsRefusal(e.Error))
        {
            throw Unknown(e.Error.Text);
        }
    }

    private static RpcException Unknown(string text) => new(new Status(StatusCode.Unknown, text));
}
