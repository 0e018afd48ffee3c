using Etcd.Server.Raft;
using Etcd.TestKit;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Peers;

/// <summary>While a member takes no messages, the leader may drop thousands a second. They must not flood its log.</summary>
public sealed class DroppedMessagesTests
{
    [Fact]
    public async Task Dropped_messages_are_logged_once_a_second()
    {
        var log = new FakeLogCollector();
        var clock = new FakeTimeProvider();
        await using var rig = new LoopbackRig { Logging = log.Factory, Clock = clock };
        await using IPeerSide member = await rig.StartAsync(1, 7, null);
        member.Transport.SetPeers([rig.Address(2)], []);
        Message[] flood = [.. Enumerable.Repeat(MessageSamples.Heartbeat(1, 2, 1), 10_000)];

        for (int seconds = 1; seconds <= 2; seconds++)
        {
            member.Transport.Send(flood);
            Assert.Equal(seconds, log.Warnings.Count(static line => line == "dropped internal Raft message since sending buffer is full"));
            clock.Advance(TimeSpan.FromSeconds(1));
        }
    }
}
