using Etcd.Protocol.Errors;
using Etcd.Server.Storage.Disk;
using Grpc.Core;
using Microsoft.AspNetCore.Connections;

namespace Etcd.Server.Api.Calls;

/// <summary>Handles exceptions that end calls but are not the services' fault.</summary>
internal static class CallErrors
{
    /// <summary>The error that clients get for corrupt data: DataLoss, "etcdserver: corrupt cluster".</summary>
    public static EtcdErrorException Corrupt => EtcdErrors.Corrupt.ToException();

    /// <summary>
    /// Whether an exception comes from a read or write after the client has disconnected, or after gRPC has ended the response at its deadline. Disk
    /// errors have types of their own, and an invalid operation within a service has another source.
    /// </summary>
    public static bool IsConnectionError(Exception exception) =>
        exception.GetType() == typeof(IOException)
        || exception is ConnectionResetException or InvalidOperationException { Source: "Grpc.AspNetCore.Server" }
        // gRPC returns this as a failed task without throwing it, so its source is the service that awaits it.
        || (exception is InvalidOperationException && exception.Message.EndsWith("the request is complete.", StringComparison.Ordinal));

    /// <summary>Translates the exceptions of a call with one response.</summary>
    public static async Task<TResponse> TranslateAsync<TResponse>(Task<TResponse> served)
    {
        try
        {
            return await served;
        }
        catch (StoreException)
        {
            throw Corrupt;
        }
    }

    /// <summary>Translates the exceptions of a stream.</summary>
    public static async Task TranslateAsync(Task served, ServerCallContext call)
    {
        try
        {
            await served;
        }
        catch (StoreException)
        {
            throw Corrupt;
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            // The client is gone: not an error of the server.
            throw EtcdErrors.Canceled.ToException();
        }
    }
}
