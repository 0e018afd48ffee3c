using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>The reader and writer that a connection middleware substitutes for the connection's own.</summary>
internal sealed record WrappedTransport(PipeReader Input, PipeWriter Output) : IDuplexPipe
{
    /// <summary>Serves a connection through this transport, and then restores the connection's own.</summary>
    public async Task ServeAsync(ConnectionDelegate next, ConnectionContext connection)
    {
        IDuplexPipe own = connection.Transport;
        connection.Transport = this;
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = own;
        }
    }
}
