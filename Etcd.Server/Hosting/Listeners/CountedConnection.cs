using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// A connection that keeps its slot in a <see cref="ConnectionLimit"/> until its socket is closed. <see cref="ConnectionClosed"/>
/// fires earlier, when the client stops sending.
/// </summary>
internal sealed class CountedConnection(ConnectionContext connection, ConnectionLimit limit, IDisposable memory) : ConnectionContext
{
    private int _hasLeft;

    public override string ConnectionId
    {
        get => connection.ConnectionId;
        set => connection.ConnectionId = value;
    }

    public override IFeatureCollection Features => connection.Features;

    public override IDictionary<object, object?> Items
    {
        get => connection.Items;
        set => connection.Items = value;
    }

    public override IDuplexPipe Transport
    {
        get => connection.Transport;
        set => connection.Transport = value;
    }

    public override CancellationToken ConnectionClosed
    {
        get => connection.ConnectionClosed;
        set => connection.ConnectionClosed = value;
    }

    public override EndPoint? LocalEndPoint
    {
        get => connection.LocalEndPoint;
        set => connection.LocalEndPoint = value;
    }

    public override EndPoint? RemoteEndPoint
    {
        get => connection.RemoteEndPoint;
        set => connection.RemoteEndPoint = value;
    }

    public override void Abort() => connection.Abort();

    public override void Abort(ConnectionAbortedException abortReason) => connection.Abort(abortReason);

    public override async ValueTask DisposeAsync()
    {
        try
        {
            await connection.DisposeAsync();
        }
        finally
        {
            memory.Dispose();
            if (Interlocked.Exchange(ref _hasLeft, 1) == 0)
                limit.Leave();

            await base.DisposeAsync();
        }
    }
}
