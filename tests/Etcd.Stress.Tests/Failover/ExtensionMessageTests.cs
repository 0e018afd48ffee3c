using System.Net;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Codec;
using Etcd.Server.Raft;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Google.Protobuf;

namespace Etcd.Stress.Tests.Failover;

/// <summary>
/// Goal: a member that restarts as etcd neither appends nor forwards an extension message that was still queued for it.
/// Method: the leader and each follower get such messages, and then an ordinary proposal, which shows that only the type differs.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Needs("etcd")]
public sealed class ExtensionMessageTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Etcd_drops_extension_messages_and_keeps_serving()
    {
        await using ServerCluster cluster = await ServerCluster.StartAsync(ServerProgram.Real, 3, Token);
        ClusterMember leader = await cluster.WaitForLeaderAsync(Token);
        foreach (ClusterMember member in cluster.Members)
        {
            ClusterMember sender = cluster.Members.First(other => other != member && other != leader);
            foreach (MessageType type in (MessageType[])[MessageType.BoundProp, MessageType.StaleProp, MessageType.ResentProp, MessageType.Prop])
                await SendPutAsync(type, sender, member);
        }

        string[] expected = [.. cluster.Members.Select(member => KeyOf(MessageType.Prop, member))];
        await cluster.WaitUntilAsync("the ordinary proposals", async () => !expected.Except(await KeysAsync()).Any(), Token);
        await MemberContents.RequireEqualAsync(cluster, Token);

        Assert.Equal(expected, await KeysAsync());
        Assert.All(cluster.Members, member => Assert.True(member.IsActive));

        async Task<string[]> KeysAsync() => [.. (await MemberContents.KeysAsync(cluster.Members[0], Token)).Select(kv => kv.Key.ToStringUtf8())];
    }

    private static string KeyOf(MessageType type, ClusterMember receiver) => $"{type}/{receiver.Name}";

    private static async Task SendPutAsync(MessageType type, ClusterMember from, ClusterMember to)
    {
        StatusResponse status = await to.AwaitStatusAsync(Token);
        var put = new InternalRaftRequest { Header = new() { ID = 1 }, Put = new() { Key = ByteString.CopyFromUtf8(KeyOf(type, to)) } };
        var message = new Message
        {
            Type = type,
            From = new(from.Id),
            To = new(to.Id),
            LogTerm = new(status.RaftTerm),
            Context = type == MessageType.StaleProp ? new byte[sizeof(ulong)] : default,
            Entries = new[] { new Entry(default, default, EntryType.Normal, put.ToByteArray()) },
        };
        byte[] body = new byte[MessageCodec.Size(message)];
        MessageCodec.Write(body, message);

        using var http = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Post, to.Addresses.PeerUrl + "/raft") { Content = new ByteArrayContent(body) };
        request.Headers.Add(PeerHeaders.ServerFrom, $"{from.Id:x}");
        request.Headers.Add(PeerHeaders.ServerVersion, status.Version);
        request.Headers.Add(PeerHeaders.ClusterId, $"{status.Header.ClusterId:x}");
        using HttpResponseMessage response = await http.SendAsync(request, Token);
        Assert.Equal(HttpStatusCode.NoContent, response.StatusCode);
    }
}
