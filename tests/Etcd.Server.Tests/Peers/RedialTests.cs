using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.TestKit;

namespace Etcd.Server.Tests.Peers;

/// <summary>Goal: a member that is down costs the others little, and is dialed as soon as it is back. Method: a listener that refuses, and a fake clock.</summary>
public sealed class RedialTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly ConcurrentQueue<TimeSpan> _dials = new();

    [Fact]
    public async Task Attempts_become_rarer_until_the_member_shows_that_it_is_back()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        _ = RefuseAsync(listener);
        await using var rig = new LoopbackRig { Clock = _clock, StreamTimeout = TimeSpan.FromMinutes(10) };
        await using IPeerSide member = await rig.StartAsync(1, 7, null);
        member.Transport.SetPeers([new PeerAddress(new MemberId(2), [$"http://{listener.LocalEndpoint}"])], []);

        await rig.UntilAsync("six attempts", () => HasDials(6, step: 25, until: TimeSpan.MaxValue));
        TimeSpan last = _dials.Last();
        Assert.True(last >= TimeSpan.FromMilliseconds(100 + 200 + 400 + 800 + 1000), $"six attempts within {last}");

        int before = _dials.Count;
        await using IPeerSide back = await rig.StartAsync(2, 7, null);
        back.Transport.SetPeers([rig.Address(1)], []);
        await rig.UntilAsync("an attempt before its time", () => HasDials(before + 1, step: 5, until: last + TimeSpan.FromMilliseconds(500)));
    }

    private bool HasDials(int count, int step, TimeSpan until)
    {
        if (_dials.Count >= count)
            return true;

        if (_clock.Elapsed < until)
            _clock.Advance(TimeSpan.FromMilliseconds(step));

        return false;
    }

    private async Task RefuseAsync(TcpListener listener)
    {
        try
        {
            while (true)
                _ = RefuseAsync(await listener.AcceptTcpClientAsync());
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException or InvalidOperationException)
        {
            // The test is over.
        }
    }

    private async Task RefuseAsync(TcpClient connection)
    {
        using (connection)
        {
            try
            {
                using var request = new StreamReader(connection.GetStream());
                if (await request.ReadLineAsync() == "GET /raft/stream/message/1 HTTP/1.1")
                    _dials.Enqueue(_clock.Elapsed);

                await connection.GetStream().WriteAsync("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray());
            }
            catch (IOException)
            {
                // The member has stopped.
            }
        }
    }
}
