using System.Threading.Channels;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// Writes a stream's requests. Never throws: a failed write can show up as many different exceptions, and the reader of the responses learns why the
/// call ended.
/// </summary>
internal static class RequestStream
{
    /// <summary>Sends one request.</summary>
    /// <returns>Whether the call still accepts requests.</returns>
    public static async Task<bool> TryWriteAsync<T>(this IClientStreamWriter<T> stream, T request, CancellationToken cancellation)
    {
        try
        {
            await stream.WriteAsync(request, cancellation).ConfigureAwait(false);
            return true;
        }
        catch (Exception)
        {
            return false;
        }
    }

    /// <summary>Says that no request follows.</summary>
    public static async Task TryCompleteAsync<T>(this IClientStreamWriter<T> stream)
    {
        try
        {
            await stream.CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception)
        {
        }
    }

    /// <summary>Sends queued requests until the call ends.</summary>
    public static async Task WriteAllAsync<T>(this IClientStreamWriter<T> stream, ChannelReader<T> requests, CancellationToken cancellation)
    {
        try
        {
            await foreach (T request in requests.ReadAllAsync(cancellation).ConfigureAwait(false))
            {
                if (!await stream.TryWriteAsync(request, cancellation).ConfigureAwait(false))
                    return;
            }
        }
        catch (OperationCanceledException)
        {
        }
    }
}
