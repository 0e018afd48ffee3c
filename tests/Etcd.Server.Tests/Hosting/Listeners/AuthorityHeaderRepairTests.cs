using System.IO.Pipelines;
using System.Text;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Tests.Api;
using Microsoft.AspNetCore.Connections;

namespace Etcd.Server.Tests.Hosting.Listeners;

/// <summary>
/// Goal: whoever serves a connection gets its bytes as they come, but for a request's head that is not whole yet. Method: a connection whose bytes
/// the test writes and reads, so that it decides in which pieces.
/// </summary>
public sealed class AuthorityHeaderRepairTests
{
    private const string Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>
    /// POST begins with the letter that HTTP/2 begins with. The last one has what is no host where HTTP/2 would have the authority of a request.
    /// </summary>
    [Theory]
    [InlineData("POST / HTTP/1.1\r\nHost: a\r\n\r\n", false)]
    [InlineData("P", true)]
    [InlineData("POST / HTTP/1.1\r\nHost: a\0\0\u000e\u0001\u0004\0\0\0\u0001\u0001\u000cwho are you?", false)]
    public async Task HTTP_1_bytes_are_neither_buffered_nor_changed(string request, bool isEnd) => await ServeAsync(async (client, server) =>
    {
        await WriteAsync(client, request);
        if (isEnd)
            await client.CompleteAsync();

        Assert.Equal(request, await ReadAsync(server, request.Length));
    });

    [Fact]
    public async Task Unconsumed_bytes_are_returned_again_while_the_next_request_arrives()
    {
        byte[] data = RawClient.Frame(RawClient.Data, 0, 1, new byte[100]);
        await ServeAsync(async (client, server) =>
        {
            await WriteAsync(client, Preface + Encoding.Latin1.GetString(data) + "\0\0\u000e\u0001");
            ReadResult first = await server.ReadAsync(Cancel);
            Assert.Equal(Preface.Length + data.Length, first.Buffer.Length);
            server.AdvanceTo(first.Buffer.GetPosition(50));

            Assert.True(server.TryRead(out ReadResult second));
            Assert.Equal(Preface.Length + data.Length - 50, second.Buffer.Length);
            server.AdvanceTo(second.Buffer.End);
            Assert.False(server.TryRead(out _));
        });
    }

    [Fact]
    public async Task A_cancelled_read_gives_no_part_of_a_requests_head()
    {
        byte[] head = RawClient.Frame(RawClient.Headers, RawClient.EndHeaders, 1, RawClient.CallTo("/", RawClient.Text("who are you?")));
        await ServeAsync(async (client, server) =>
        {
            await WriteAsync(client, Preface + Encoding.Latin1.GetString(head[..20]));
            Assert.Equal(Preface, await ReadAsync(server, Preface.Length));

            server.CancelPendingRead();
            ReadResult cancelled = await server.ReadAsync(Cancel);
            Assert.True(cancelled.IsCanceled);
            server.AdvanceTo(cancelled.Buffer.Start, cancelled.Buffer.End);
            await WriteAsync(client, Encoding.Latin1.GetString(head[20..]));

            Assert.Contains("xxxxxxxxxxxx", await ReadAsync(server, head.Length), StringComparison.Ordinal);
        });
    }

    private static async Task WriteAsync(PipeWriter client, string bytes) => await client.WriteAsync(Encoding.Latin1.GetBytes(bytes), Cancel);

    private static async Task<string> ReadAsync(PipeReader server, int length)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        limit.CancelAfter(Patience);
        var text = new StringBuilder();
        while (text.Length < length)
        {
            ReadResult read = await server.ReadAsync(limit.Token);
            Assert.False(read.IsCompleted && read.Buffer.IsEmpty, $"only {text.Length} bytes came");
            text.Append(Encoding.Latin1.GetString(read.Buffer));
            server.AdvanceTo(read.Buffer.End);
        }

        return text.ToString();
    }

    private static async Task ServeAsync(Func<PipeWriter, PipeReader, Task> test)
    {
        var toServer = new Pipe();
        var toClient = new Pipe();
        await using var connection = new DefaultConnectionContext("c", new Duplex(toServer.Reader, toClient.Writer), new Duplex(toClient.Reader, toServer.Writer));
        await AuthorityHeaderRepair.On(served => test(toServer.Writer, served.Transport.Input))(connection);
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
