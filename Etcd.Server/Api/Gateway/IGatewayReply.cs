using Etcd.Server.Admission;
using Etcd.Server.Primitives;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Gateway;

/// <summary>The destination of the gateway's responses: an HTTP response, or WebSocket messages. Used by one task at a time.</summary>
internal interface IGatewayReply
{
    /// <summary>The call's reservation, which is told when the client stalls; null before the call is admitted.</summary>
    Reservation? Memory { set; }

    /// <summary>Writes the whole response.</summary>
    /// <param name="status">The HTTP status.</param>
    /// <param name="json">The JSON text.</param>
    Task WriteWholeAsync(int status, ReadOnlyMemory<byte> json);

    /// <summary>Writes the response of a failed call.</summary>
    Task WriteErrorAsync(Status status);

    /// <summary>Writes one value of a stream.</summary>
    /// <param name="status">The HTTP status; only the first one counts.</param>
    /// <param name="json">The JSON text, without line breaks.</param>
    Task WriteLineAsync(int status, ReadOnlyMemory<byte> json);
}

/// <summary>Responds over HTTP; a stream's values are lines.</summary>
internal sealed class HttpReply(HttpContext http) : IGatewayReply
{
    private const int WriteBytes = 64 * 1024;

    private bool _hasStarted;

    /// <inheritdoc/>
    public Reservation? Memory { private get; set; }

    /// <inheritdoc/>
    public async Task WriteWholeAsync(int status, ReadOnlyMemory<byte> json)
    {
        Start(status);
        http.Response.ContentLength = json.Length;
        // Write in chunks; otherwise Kestrel would hold a full copy for as long as the client reads.
        for (; !json.IsEmpty; json = json[Math.Min(json.Length, WriteBytes)..])
        {
            Memory?.Sent(Math.Min(json.Length, WriteBytes));
            Memory?.AwaitRead();
            await http.Response.BodyWriter.WriteAsync(json[..Math.Min(json.Length, WriteBytes)], http.RequestAborted);
            Memory?.ClientRead();
        }
    }

    /// <inheritdoc/>
    public Task WriteErrorAsync(Status status)
    {
        if (status.StatusCode == StatusCode.Unauthenticated)
        {
            // HTTP requires a scheme here, but this is what etcd's gateway sends.
            http.Response.Headers.WWWAuthenticate = status.Detail;
        }

        return WriteWholeAsync(JsonResponseFormatter.HttpStatus(status), JsonResponseFormatter.OfError(status));
    }

    /// <inheritdoc/>
    public async Task WriteLineAsync(int status, ReadOnlyMemory<byte> json)
    {
        Start(status);
        // Write it all at once: some clients (python3-etcd3gw) take each HTTP chunk for a value.
        byte[] line = PooledBuffers.Rent(json.Length + 1);
        try
        {
            json.CopyTo(line);
            line[json.Length] = (byte)'\n';
            Memory?.Sent(json.Length);
            Memory?.AwaitRead(json.Length);
            await http.Response.Body.WriteAsync(line.AsMemory(0, json.Length + 1), http.RequestAborted);
            await http.Response.Body.FlushAsync(http.RequestAborted);
            Memory?.ClientRead();
        }
        finally
        {
            PooledBuffers.Return(line);
        }
    }

    private void Start(int status)
    {
        if (_hasStarted)
            return;

        _hasStarted = true;
        http.Response.StatusCode = status;
        http.Response.ContentType = "application/json";
        // The content type of the inner gRPC call, under the name that etcd's gateway uses.
        http.Response.Headers["Grpc-Metadata-Content-Type"] = "application/grpc";
    }
}
