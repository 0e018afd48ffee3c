using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Network;

/// <summary>A TCP proxy that can slow single responses down. Like a kernel, it keeps delivering what a server sent before it exited.</summary>
internal sealed class TricklingProxy : IAsyncDisposable
{
    public static readonly TimeSpan TimePerByte = TimeSpan.FromMilliseconds(100);

    private readonly TcpListener _listener = new(IPAddress.Loopback, FreePorts.Take());
    private readonly ConcurrentDictionary<Link, bool> _links = [];
    private readonly CancellationTokenSource _ending = new();
    private readonly Task _accepting;

    public TricklingProxy(IPEndPoint target)
    {
        _listener.Start();
        _accepting = AcceptAsync(target, _ending.Token);
    }

    public string Url => $"http://{_listener.LocalEndpoint}";

    public IEnumerable<Link> Links => _links.Keys;

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _ending.Dispose();
    }

    private async Task AcceptAsync(IPEndPoint target, CancellationToken ending)
    {
        while (true)
            _ = LinkAsync(await _listener.AcceptSocketAsync(ending), target, ending);
    }

    private async Task LinkAsync(Socket accepted, IPEndPoint target, CancellationToken ending)
    {
        using Socket client = accepted, server = new(SocketType.Stream, ProtocolType.Tcp);
        client.NoDelay = server.NoDelay = true;
        var link = new Link(client, server);
        _links[link] = true;
        await link.RunAsync(target, ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _links.TryRemove(link, out _);
    }

    internal sealed class Link(Socket client, Socket server)
    {
        private readonly Channel<byte> _queue = Channel.CreateUnbounded<byte>();

        /// <summary>What the client sent last.</summary>
        public string Request { get; private set; } = "";

        public bool IsSlow { get; set; }

        /// <summary>The bytes that the client has yet to receive.</summary>
        public int Backlog => _queue.Reader.Count;

        public async Task RunAsync(IPEndPoint target, CancellationToken ending)
        {
            await server.ConnectAsync(target, ending);
            _ = QueueAsync(ending);
            await Task.WhenAny(ForwardAsync(ending), DeliverAsync(ending));
        }

        private async Task ForwardAsync(CancellationToken ending)
        {
            byte[] buffer = new byte[4096];
            while (await client.ReceiveAsync(buffer, ending) is > 0 and var count)
            {
                Request = Encoding.Latin1.GetString(buffer, 0, count);
                await server.SendAsync(buffer.AsMemory(0, count), ending);
            }
        }

        private async Task QueueAsync(CancellationToken ending)
        {
            try
            {
                byte[] buffer = new byte[4096];
                while (await server.ReceiveAsync(buffer, ending) is > 0 and var count)
                    Array.ForEach(buffer[..count], next => _queue.Writer.TryWrite(next));
            }
            finally
            {
                _queue.Writer.Complete();
            }
        }

        private async Task DeliverAsync(CancellationToken ending)
        {
            byte[] buffer = new byte[4096];
            while (await _queue.Reader.WaitToReadAsync(ending))
            {
                int count = 0;
                while (count < (IsSlow ? 1 : buffer.Length) && _queue.Reader.TryRead(out buffer[count]))
                    count++;

                await client.SendAsync(buffer.AsMemory(0, count), ending);
                if (IsSlow)
                    await Task.Delay(TimePerByte, ending);
            }
        }
    }
}
