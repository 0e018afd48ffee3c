using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Etcd.Bench.Compare;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a delayed connection carries the same as a direct one, later. Method: a server that sends back what it gets.</summary>
public sealed class DelayProxyTests : IDisposable
{
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(30);

    private readonly TcpListener _server = new(IPAddress.Loopback, 0);
    private readonly DelayProxy _proxy;

    public DelayProxyTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The proxy uses epoll.");
        _server.Start();
        _proxy = new DelayProxy(((IPEndPoint)_server.LocalEndpoint).Port, Delay);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _proxy.Dispose();
        _server.Dispose();
    }

    [Fact]
    public async Task Data_and_the_end_arrive_complete_and_after_the_delay_of_both_directions()
    {
        byte[] data = new byte[3_000_000];
        new Random(1).NextBytes(data);
        Task echo = EchoAsync();
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, _proxy.Port, Stop);
        NetworkStream stream = client.GetStream();

        long began = Stopwatch.GetTimestamp();
        Task sent = SendAsync(client, data);
        byte[] received = new byte[data.Length];
        await stream.ReadExactlyAsync(received.AsMemory(0, 1), Stop);
        TimeSpan first = Stopwatch.GetElapsedTime(began);
        await stream.ReadExactlyAsync(received.AsMemory(1), Stop);

        Assert.True(first >= 2 * Delay, $"the first byte came back after {first}");
        Assert.Equal(data, received);
        Assert.Equal(0, await stream.ReadAsync(new byte[1], Stop));
        await Task.WhenAll(sent, echo);
    }

    [Fact]
    public async Task A_connection_to_an_unreachable_target_is_closed()
    {
        _server.Stop();
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, _proxy.Port, Stop);

        Assert.Equal(0, await client.GetStream().ReadAsync(new byte[1], Stop));
    }

    private static async Task SendAsync(TcpClient client, byte[] data)
    {
        await client.GetStream().WriteAsync(data, Stop);
        client.Client.Shutdown(SocketShutdown.Send);
    }

    private async Task EchoAsync()
    {
        using TcpClient peer = await _server.AcceptTcpClientAsync(Stop);
        await peer.GetStream().CopyToAsync(peer.GetStream(), Stop);
    }
}
