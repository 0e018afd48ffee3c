using System.Diagnostics;
using Etcd.Bench.Profile.Bare;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Bench.Tests;

/// <summary>Goal: the limit in the profile does the work that it stands for. Method: its processes, a gRPC client, and its files.</summary>
public sealed class BareServerTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly Marshaller<byte[]> Bytes = new(static bytes => bytes, static bytes => bytes);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("bare-");

    public static bool IsLinux => OperatingSystem.IsLinux();

    [Fact(Skip = "the bench needs Linux", SkipUnless = nameof(IsLinux))]
    public async Task Puts_that_were_answered_are_in_the_file_and_can_be_read()
    {
        byte[][] puts = [.. Enumerable.Range(0, 100).Select(i => Put($"key {i}"))];
        using (var server = new BareServer(server: "no settings", _folder.FullName))
        {
            using GrpcChannel channel = Channel(server.Ports[0]);

            await Task.WhenAll(puts.Select(put => CallAsync(channel, "Put", put)));

            Assert.Equal(puts[7], await ReadAsync(channel, "key 7"));
        }

        byte[] file = await File.ReadAllBytesAsync(_folder.GetFiles().Single().FullName, TestContext.Current.CancellationToken);
        Assert.All(puts, put => Assert.True(file.AsSpan().IndexOf(put) >= 0));
    }

    [Fact(Skip = "the bench needs Linux", SkipUnless = nameof(IsLinux))]
    public async Task A_put_to_any_member_of_a_cluster_is_written_by_all_in_one_order_and_can_be_read_from_all()
    {
        byte[][] puts = [.. Enumerable.Range(0, 99).Select(i => Put($"key {i}"))];
        using (var cluster = new BareServer(server: "no settings", _folder.FullName, isCluster: true))
        {
            using GrpcChannel leader = Channel(cluster.Ports[0]), first = Channel(cluster.Ports[1]), second = Channel(cluster.Ports[2]);
            GrpcChannel[] members = [leader, first, second];

            await Task.WhenAll(puts.Select(async (put, i) =>
            {
                await CallAsync(members[i % 3], "Put", put);
                Assert.Equal(put, await ReadAsync(members[i % 3], $"key {i}"));
            }));

            foreach (GrpcChannel member in members)
            {
                // A member stores in order, so it has all earlier puts once it answers this one.
                await CallAsync(member, "Put", Put("last"));
                Assert.Equal(puts, await Task.WhenAll(puts.Select((_, i) => ReadAsync(member, $"key {i}"))));
            }
        }

        int[][] places = [.. _folder.GetFiles("*", SearchOption.AllDirectories)
            .Select(file => File.ReadAllBytes(file.FullName))
            .Select(log => puts.Select(put => log.AsSpan().IndexOf(put)).ToArray())];
        Assert.DoesNotContain(-1, places[0]);
        Assert.Equal([places[0], places[0], places[0]], places);
    }

    [Fact(Skip = "the bench needs Linux", SkipUnless = nameof(IsLinux))]
    public async Task A_put_needs_the_leader_and_one_follower()
    {
        using var cluster = new BareServer(server: "no settings", _folder.FullName, isCluster: true);
        using GrpcChannel leader = Channel(cluster.Ports[0]);

        await KillAsync(cluster.ProcessIds[1]);
        await CallAsync(leader, "Put", Put("with a majority"));
        await KillAsync(cluster.ProcessIds[2]);

        // The leader writes the second only when it has done all that it does after the sync of the first.
        foreach (string key in new[] { "without", "after that" })
        {
            _ = CallAsync(leader, "Put", Put(key));
            string log = _folder.GetDirectories("bare-0").Single().GetFiles().Single().FullName;
            Assert.True(SpinWait.SpinUntil(() => File.ReadAllBytes(log).AsSpan().IndexOf(Put(key)) >= 0, Patience));
        }

        Assert.Empty(await ReadAsync(leader, "without"));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private static byte[] Put(string key) => new PutRequest { Key = Text(key), Value = Text($"value of {key}") }.ToByteArray();

    private static async Task KillAsync(int processId)
    {
        using var process = Process.GetProcessById(processId);
        process.Kill();
        await process.WaitForExitAsync(TestContext.Current.CancellationToken);
    }

    private static GrpcChannel Channel(int port) => GrpcChannel.ForAddress($"http://127.0.0.1:{port}");

    private static Task<byte[]> ReadAsync(GrpcChannel channel, string key) => CallAsync(channel, "Range", new RangeRequest { Key = Text(key) }.ToByteArray());

    private static async Task<byte[]> CallAsync(GrpcChannel channel, string method, byte[] request) => await channel.CreateCallInvoker().AsyncUnaryCall(
        new Method<byte[], byte[]>(MethodType.Unary, "etcdserverpb.KV", method, Bytes, Bytes),
        host: null,
        new CallOptions(deadline: DateTime.UtcNow + Patience, cancellationToken: TestContext.Current.CancellationToken),
        request);
}
