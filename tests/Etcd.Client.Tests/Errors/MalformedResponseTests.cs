using System.Buffers.Binary;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Etcd.Client.Tests.Errors;

/// <summary>
/// Goal: no odd answer is taken for a success, and after each a write counts as one that may have been carried out. Method: answers that no
/// proper member gives, made by hand.
/// </summary>
public sealed class MalformedResponseTests : ClientSuite
{
    private const int MostBytes = 1000;

    protected override string Url => throw new NotSupportedException();

    [Theory]
    [InlineData("a page of HTML", StatusCode.Unavailable)]
    [InlineData("no trailers", StatusCode.Unavailable)]
    [InlineData("half a message", StatusCode.Internal)]
    [InlineData("no message", StatusCode.Internal)]
    [InlineData("two messages", StatusCode.Internal)]
    [InlineData("no protobuf", StatusCode.Internal)]
    [InlineData("too long", StatusCode.ResourceExhausted)]
    public async Task A_malformed_response_fails_the_call_and_leaves_a_write_outcome_unknown(string answer, StatusCode expected)
    {
        ScriptedServer server = Keep(await ScriptedServer.StartAsync(HttpProtocols.Http2, context => AnswerAsync(context, answer), Token));
        EtcdClient client = NewClient(server.Url, options =>
        {
            options.MaxReceiveMessageSize = MostBytes;
            options.Retry.MaxRetries = 0;
        });

        EtcdException write = await Assert.ThrowsAnyAsync<EtcdException>(async () => await client.Kv.PutAsync("k", "v", cancellationToken: Token));
        EtcdException read = await Assert.ThrowsAnyAsync<EtcdException>(async () => await client.Kv.GetAsync("k", cancellationToken: Token));

        Assert.Equal((expected, true), (write.Code, write.OutcomeUnknown));
        Assert.Equal((expected, false), (read.Code, read.OutcomeUnknown));
    }

    /// <summary>The server has not looked at it.</summary>
    [Fact]
    public async Task A_write_that_is_too_long_for_the_server_was_certainly_not_applied()
    {
        ScriptedServer server = Keep(await ScriptedServer.StartAsync(
            HttpProtocols.Http2,
            context =>
            {
                Begin(context);
                context.Response.Headers["grpc-status"] = $"{(int)StatusCode.ResourceExhausted}";
                context.Response.Headers["grpc-message"] = "grpc: received message larger than max (526295 vs. 526288)";
                return Task.CompletedTask;
            },
            Token));

        EtcdException refused = await Assert.ThrowsAnyAsync<EtcdException>(
            async () => await NewClient(server.Url).Kv.PutAsync("k", "v", cancellationToken: Token));

        Assert.Equal((StatusCode.ResourceExhausted, false), (refused.Code, refused.OutcomeUnknown));
        Assert.Contains("--max-request-bytes", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1000, 1001)]
    [InlineData(null, 100 * 1024 * 1024)]
    public async Task A_write_that_is_too_long_for_the_client_is_not_sent(int? most, int size)
    {
        await using var server = Http2Script.Start(async connection =>
        {
            await connection.GreetAsync();
            await connection.TakeRequestAsync();
        });
        EtcdClient client = NewClient(server.Url, options => options.MaxSendMessageSize = most ?? options.MaxSendMessageSize);

        EtcdException refused = await Assert.ThrowsAnyAsync<EtcdException>(async () => await client.Kv.PutAsync("k", new byte[size], cancellationToken: Token));

        Assert.Equal((StatusCode.ResourceExhausted, false, false), (refused.Code, refused.IsTransient, refused.OutcomeUnknown));
        Assert.Contains(nameof(EtcdClientOptions.MaxSendMessageSize), refused.Message, StringComparison.Ordinal);
    }

    private static async Task AnswerAsync(HttpContext context, string answer)
    {
        // A range response of no keys has the same bytes.
        byte[] message = new PutResponse { Header = new ResponseHeader { Revision = 7 } }.ToByteArray();
        if (answer == "a page of HTML")
        {
            context.Response.ContentType = "text/html";
            await context.Response.WriteAsync("<html>log in first</html>");
            return;
        }

        Begin(context);
        byte[] body = answer switch
        {
            "half a message" => Frame(message)[..^1],
            "no message" => [],
            "two messages" => [.. Frame(message), .. Frame(message)],
            "no protobuf" => Frame([0xff, 0xff, 0xff]),
            "too long" => Frame(new byte[MostBytes + 1]),
            _ => Frame(message),
        };
        await context.Response.Body.WriteAsync(body, Token);
        if (answer != "no trailers")
            context.Response.AppendTrailer("grpc-status", "0");
    }

    private static void Begin(HttpContext context) => context.Response.ContentType = "application/grpc";

    private static byte[] Frame(byte[] message)
    {
        byte[] frame = new byte[5 + message.Length];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), message.Length);
        message.CopyTo(frame, 5);
        return frame;
    }
}
