using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;

namespace Etcd.Client.Tests.Connections;

/// <summary>
/// Goal: wherever in an answer the connection ends, a call fails with an exception of the client. Method: a server that sends a part of an answer,
/// frame by frame.
/// </summary>
public sealed class CutConnectionTests : ClientSuite
{
    private const byte InternalError = 2;

    // HPACK: ":status: 200" and "content-type: application/grpc".
    private static readonly byte[] AnswerHeaders = [0x88, 0x5f, 16, .. "application/grpc"u8];

    // A LeaseKeepAliveResponse, but also a PutResponse with unknown fields: lease 7 has 60 seconds left.
    private static readonly byte[] Message = [0, 0, 0, 0, 4, 16, 7, 24, 60];

    protected override string Url => throw new NotSupportedException();

    public static MatrixTheoryData<string, string> Cuts => new(
        ["before the request", "after its headers", "after the request", "after the answer's headers", "within the answer"],
        ["closed", "reset", "going away"]);

    [Theory]
    [MemberData(nameof(Cuts))]
    public async Task Each_call_fails_with_an_exception_of_the_client(string point, string end)
    {
        Http2Script server = Keep(Http2Script.Start(connection => AnswerAsync(connection, point, end)));
        EtcdClient client = NewClient(server.Url, options => options.Retry.MaxRetries = 0);
        var lease = new EtcdLeaseId(7);
        Func<Task>[] calls =
        [
            async () => await client.Leases.KeepAliveOnceAsync(lease, cancellationToken: Token),
            async () => await client.Leases.KeepAliveAsync(lease, Token),
            async () => await client.Leases.ResumeSessionAsync(lease, Token),
            async () => await client.Maintenance.SnapshotAsync(cancellationToken: Token),
            async () => await client.Kv.PutAsync("k", "v", cancellationToken: Token),
        ];

        foreach (Func<Task> call in calls)
            await Assert.ThrowsAnyAsync<EtcdException>(() => call().WaitAsync(Patience, Token));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Only_an_invalid_value_causes_a_JsonException_and_never_a_response_cut_at_any_byte()
    {
        JsonTypeInfo<string> type = JsonSerializerOptions.Default.GetTypeInfo<string>();
        InProcessMember member = Keep(await InProcessMember.StartAsync());
        FaultProxy proxy = Keep(FaultProxy.Start(member.Url));
        IEtcdKv direct = NewClient(member.Url).Kv;
        await direct.PutAsync("k", "v", cancellationToken: Token);
        await Assert.ThrowsAsync<JsonException>(async () => await direct.GetJsonAsync("k", type, cancellationToken: Token));
        await direct.PutAsync("k", "\"v\"", cancellationToken: Token);

        // Each connection gets one byte further than the one before.
        proxy.ResetAfterBytes = static number => number;
        string? value = null;
        Exception? failure;
        int attempts = 0;
        do
        {
            await using EtcdClient client = NewClient(proxy.Url, static options => options.Retry.MaxRetries = 0);
            failure = await Record.ExceptionAsync(async () => value = await client.Kv.GetJsonAsync("k", type, cancellationToken: Token));
        }
        while (failure is EtcdException && ++attempts < 2000);

        Assert.Null(failure);
        Assert.Equal("v", value);
    }

    public static TheoryData<Exception> Raw =>
    [
        new IOException("cut"), new HttpProtocolException(InternalError, "reset", null), new HttpRequestException("cut", new IOException()),
        new InvalidDataException("half a message"), new TaskCanceledException(),
    ];

    /// <summary>gRPC converts them in most places, but not in each of its versions.</summary>
    [Theory]
    [MemberData(nameof(Raw))]
    public async Task An_exception_that_gRPC_passes_on_is_converted(Exception raw)
    {
        await using var connection = new EtcdConnection(new EtcdClientOptions { Endpoints = { "http://127.0.0.1:1" } }, null);

        Exception? failure = CallExecutor.Translate(raw, connection.Pool.All[0], changes: true, CancellationToken.None);

        Assert.True(Assert.IsType<EtcdUnavailableException>(failure).IsTransient);
    }

    private static async Task AnswerAsync(Http2Connection connection, string point, string end)
    {
        await connection.GreetAsync();
        int id = 1;
        if (point != "before the request")
            id = await connection.TakeHeadersAsync();
        if (point is not ("before the request" or "after its headers"))
            await connection.TakeDataAsync();
        if (point is "after the answer's headers" or "within the answer")
            await connection.AnswerAsync(id, AnswerHeaders, point == "within the answer" ? Message.AsMemory(0, 7) : default);

        if (end == "reset")
            await connection.ResetAsync(id, InternalError);
        if (end == "going away")
            await connection.GoAwayAsync(id);
    }
}
