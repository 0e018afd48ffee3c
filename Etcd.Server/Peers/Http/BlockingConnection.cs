using System.Net.Sockets;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// A connection with blocking I/O, for a stream from another member. Its reader waits in the system call, so a message wakes one
/// thread. With an asynchronous socket it wakes three: the one that polls all sockets, and two pool threads.
/// <para>After a socket's first asynchronous operation, .NET polls it forever. So the few operations that open the stream block too,
/// each on its own thread. Cancelling an operation closes the connection.</para>
/// <para>Forcing delayed TCP acknowledgements would save up to 5% CPU under light load, but could stall a sender for 40 ms.</para>
/// </summary>
/// <param name="socket">Connected by a blocking call.</param>
internal sealed class BlockingConnection(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    // The HTTP client's blocking reads take no token, and it does not reveal a response's connection. So the token is passed per thread.
    [ThreadStatic]
    private static CancellationToken s_reading;

    /// <summary>Runs a reader, which makes blocking reads of a response body, on its own thread.</summary>
    /// <param name="read">The reader.</param>
    /// <param name="cancellation">Cancels its reads.</param>
    public static Task RunReaderAsync(Action read, CancellationToken cancellation) => RunAsync(
        () =>
        {
            // A reader never ends, and a pool that cannot grow has no thread to spare.
            if (Thread.CurrentThread.IsThreadPoolThread)
                throw new IOException("the system's thread limit is reached");

            Thread.CurrentThread.Name = "etcd-peer";
            s_reading = cancellation;
            read();
        },
        cancellation);

    /// <summary>Runs a blocking operation on a thread of its own.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="connection">Closed to end the operation early.</param>
    /// <param name="cancellation">Ends it early.</param>
    public static async Task RunAsync(Action operation, IDisposable connection, CancellationToken cancellation)
    {
        using CancellationTokenRegistration closing = CloseAt(connection, cancellation);
        await RunAsync(operation, cancellation);
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer)
    {
        using CancellationTokenRegistration closing = CloseAt(this, s_reading);
        try
        {
            return Socket.Receive(buffer);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = 0;
        await RunAsync(() => count = Read(buffer.Span), this, cancellationToken);
        return count;
    }

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        new(RunAsync(() => Write(buffer.Span), this, cancellationToken));

    private static CancellationTokenRegistration CloseAt(IDisposable connection, CancellationToken cancellation) =>
        cancellation.UnsafeRegister(static closed => ((IDisposable)closed!).Dispose(), connection);

    private static async Task RunAsync(Action operation, CancellationToken cancellation)
    {
        try
        {
            await LongRunningWork.RunAsync(operation, cancellation);
        }
        catch (Exception) when (cancellation.IsCancellationRequested)
        {
            // The failure only tells that the socket was closed.
        }

        cancellation.ThrowIfCancellationRequested();
    }
}
