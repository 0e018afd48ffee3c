using Etcd.Bench.Profile.Bare;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Bench.Tests;

/// <summary>Goal: the limit in the profile does the work that it stands for. Method: its process, a gRPC client, and its file.</summary>
public sealed class BareServerTests : IDisposable
{
    private static readonly Marshaller<byte[]> Bytes = new(static bytes => bytes, static bytes => bytes);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("bare-");

    public static bool IsLinux => OperatingSystem.IsLinux();

    [Fact(Skip = "the bench needs Linux", SkipUnless = nameof(IsLinux))]
    public async Task Puts_that_were_answered_are_in_the_file_and_can_be_read()
    {
        byte[][] puts = [.. Enumerable.Range(0, 100).Select(i => new PutRequest { Key = Text($"key {i}"), Value = Text($"value {i}") }.ToByteArray())];
        using (var server = new BareServer(server: "no settings", _folder.FullName))
        {
            using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{server.Port}");

            await Task.WhenAll(puts.Select(put => CallAsync(channel, "Put", put)));

            Assert.Equal(puts[7], await CallAsync(channel, "Range", new RangeRequest { Key = Text("key 7") }.ToByteArray()));
        }

        byte[] file = await File.ReadAllBytesAsync(_folder.GetFiles().Single().FullName, TestContext.Current.CancellationToken);
        Assert.All(puts, put => Assert.True(file.AsSpan().IndexOf(put) >= 0));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private static async Task<byte[]> CallAsync(GrpcChannel channel, string method, byte[] request) => await channel.CreateCallInvoker().AsyncUnaryCall(
        new Method<byte[], byte[]>(MethodType.Unary, "etcdserverpb.KV", method, Bytes, Bytes),
        host: null,
        new CallOptions(cancellationToken: TestContext.Current.CancellationToken),
        request);
}
