using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Certificates;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Grpc.Core;

namespace Etcd.Client.Tests.Calls;

/// <summary>
/// Goal: a write that has certainly not reached a member is sent again, and no other is. Method: an endpoint that fails in one way each,
/// beside a member that is well; the member counts how often the key was written.
/// </summary>
public sealed class WriteResendTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    private const byte Internal = 2;
    private const byte RefusedStream = 7;
    private const byte Cancel = 8;

    protected override string Url => member.Url;

    public static TheoryData<string> BeforeSending =>
    [
        "nobody listens", "an impossible host", "no answer to the connection", "closed at once", "closed after the greeting", "accepted and silent",
        "HTTP/1.1", "a stranger's certificate", "a stranger's certificate, own authority", "a client without certificate", "no TLS",
        "each stream refused",
    ];

    [Theory]
    [MemberData(nameof(BeforeSending))]
    [Trait("Category", "CI")]
    public async Task A_write_that_was_certainly_not_sent_goes_to_the_next_endpoint(string trouble)
    {
        string bad = await StartAsync(trouble);
        using var authority = new TestCa();
        void Configure(EtcdClientOptions options)
        {
            options.ConnectTimeout = TimeSpan.FromSeconds(trouble is "no answer to the connection" or "accepted and silent" ? 0.2 : 60);
            options.Tls = trouble == "a stranger's certificate, own authority" ? new EtcdTlsOptions { CaFile = authority.File } : null;
            options.Tls = trouble == "a client without certificate" ? new EtcdTlsOptions { SkipServerVerification = true } : options.Tls;
        }

        EtcdClient alone = NewClient(bad, options =>
        {
            Configure(options);
            options.Retry.MaxRetries = 0;
        });
        EtcdUnavailableException failure = await Assert.ThrowsAsync<EtcdUnavailableException>(
            async () => await alone.Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token));
        Assert.Equal((!trouble.StartsWith("a stranger", StringComparison.Ordinal), false), (failure.IsTransient, failure.OutcomeUnknown));
        Assert.StartsWith($"No connection to {bad}: ", failure.Message, StringComparison.Ordinal);
        Assert.Equal(trouble == "each stream refused", failure.Message.Contains("may be overloaded", StringComparison.Ordinal));

        // Each client begins with any of the two.
        for (int i = 1; i <= 4; i++)
        {
            EtcdClient client = NewClient($"{bad},{Url}", Configure);
            await client.Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token);
            await client.Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token);
            Assert.Equal(2 * i, (await NewClient().Kv.GetAsync(Prefix + "k", cancellationToken: Token))!.Version);
        }
    }

    [Fact]
    public async Task A_write_reported_as_not_sent_stays_unsent_when_the_handshake_completes_late()
    {
        var timedOut = new TaskCompletionSource();
        var firstRequest = new TaskCompletionSource<string>();
        Http2Script slow = Keep(Http2Script.Start(async connection =>
        {
            await timedOut.Task.WaitAsync(connection.Ending);
            await connection.GreetAsync();
            await connection.TakeHeadersAsync();
            firstRequest.TrySetResult(System.Text.Encoding.Latin1.GetString(connection.LastPayload));
        }));
        EtcdClient client = NewPlainClient(slow.Url, options =>
        {
            options.ConnectTimeout = TimeSpan.FromSeconds(60);
            options.Timeout = TimeSpan.FromSeconds(0.5);
            (options.TimeProvider, options.Retry.BaseDelay) = (new FakeTimeProvider(), TimeSpan.Zero);
        });
        // The first timeout replaces the connection. While the clock stands still, the second one leaves it open.
        for (int i = 0; i < 2; i++)
        {
            EtcdTimeoutException failure = await Assert.ThrowsAsync<EtcdTimeoutException>(
                async () => await client.Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token));
            Assert.False(failure.OutcomeUnknown);
        }

        timedOut.SetResult();
        for (int i = 0; i < 100 && !firstRequest.Task.IsCompleted; i++)
            await Assert.ThrowsAnyAsync<EtcdException>(async () => await client.Kv.GetAsync("k", cancellationToken: Token));

        Assert.Contains("KV/Range", await firstRequest.Task.WaitAsync(Patience, Token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Calls_that_wait_for_a_handshake_fail_when_the_connection_is_closed()
    {
        var greeted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var queued = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Http2Script closing = Keep(Http2Script.Start(async connection =>
        {
            await connection.ReadGreetingAsync();
            greeted.TrySetResult();
            await queued.Task.WaitAsync(connection.Ending);
        }));
        EtcdClient client = NewPlainClient(closing.Url, static options => (options.ConnectTimeout, options.Retry.MaxRetries) = (Timeout.InfiniteTimeSpan, 0));
        List<Task> puts = [client.Kv.PutAsync("k", "v", null, Token).AsTask()];
        await greeted.Task.WaitAsync(Patience, Token);

        // One request blocks the connection's writer, and later ones queue up behind it.
        for (int i = 0; i < 20; i++)
        {
            puts.Add(client.Kv.PutAsync("k", "v", null, Token).AsTask());
            await NewClient().Kv.GetAsync("k", null, Token);
        }

        queued.SetResult();

        foreach (Task put in puts)
            Assert.False((await Assert.ThrowsAsync<EtcdUnavailableException>(() => put.WaitAsync(Patience / 2, Token))).OutcomeUnknown);
    }

    /// <summary>Made by hand: a test must not ask a resolver.</summary>
    [Fact]
    public void A_host_that_is_not_found_has_got_no_request()
    {
        var notFound = new HttpRequestException(HttpRequestError.NameResolutionError, "Name or service not known", new SocketException((int)SocketError.HostNotFound));

        EtcdException failure = ErrorMapper.Map(new RpcException(new Status(StatusCode.Unavailable, "", notFound)), "http://nobody", changes: true);

        Assert.Equal((RetryAdvice.Always, false), (failure.Advice, failure.OutcomeUnknown));
    }

    public static TheoryData<string> AfterSending =>
        ["closed", "going away behind the request", "stream reset as cancelled", "stream reset as broken", "silent"];

    [Theory]
    [MemberData(nameof(AfterSending))]
    public async Task A_plain_write_that_may_have_arrived_is_not_sent_again(string trouble)
    {
        int taken = 0;
        Http2Script bad = Keep(Http2Script.Start(async connection =>
        {
            await connection.GreetAsync();
            int id = await connection.TakeRequestAsync();
            Interlocked.Increment(ref taken);
            switch (trouble)
            {
                case "closed":
                    return;
                case "going away behind the request":
                    await connection.GoAwayAsync(id);
                    return;
                case "silent":
                    break;
                default:
                    await connection.ResetAsync(id, trouble == "stream reset as cancelled" ? Cancel : Internal);
                    break;
            }

            await connection.TakeRequestAsync();
        }));
        EtcdClient client = NewPlainClient(bad.Url, options =>
        {
            options.KeepAliveInterval = TimeSpan.FromSeconds(1);
            options.KeepAliveTimeout = TimeSpan.FromSeconds(1);
        });

        EtcdUnavailableException failure = await Assert.ThrowsAsync<EtcdUnavailableException>(
            async () => await client.Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token));

        Assert.Equal((true, true), (failure.IsTransient, failure.OutcomeUnknown));
        Assert.Equal(1, taken);
    }

    [Fact]
    public async Task A_write_refused_during_server_shutdown_is_resent()
    {
        FaultProxy address = NewProxy();
        Http2Script going = Keep(Http2Script.Start(async connection =>
        {
            await connection.GreetAsync();
            await connection.TakeRequestAsync();
            address.Redirect(Url);
            await connection.GoAwayAsync(lastStream: 0);
        }));
        address.Redirect(going.Url);

        await NewPlainClient(address.Url).Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token);

        Assert.Equal((1, 2), (going.Accepted, address.Accepted));
        Assert.Equal(1, (await NewClient().Kv.GetAsync(Prefix + "k", cancellationToken: Token))!.Version);
    }

    private async Task<string> StartAsync(string trouble)
    {
        switch (trouble)
        {
            case "nobody listens":
                return $"http://127.0.0.1:{FreePorts.Take()}";
            case "an impossible host":
                // Longer than names may be, so that no resolver is asked.
                return $"http://{string.Join('.', Enumerable.Repeat(new string('a', 60), 5))}:2379";
            case "no answer to the connection":
                return await StartFullAsync();
            case "a client without certificate":
                return Keep(Http2Script.Start(ServeAsync, Tls(askForCertificate: true))).Url;
            case "a stranger's certificate" or "a stranger's certificate, own authority":
                return Keep(Http2Script.Start(ServeAsync, Tls(askForCertificate: false))).Url;
            case "no TLS":
                return Keep(Http2Script.Start(ServeAsync)).Url.Replace("http:", "https:", StringComparison.Ordinal);
            default:
                return Keep(Http2Script.Start(connection => FailAsync(connection, trouble))).Url;
        }
    }

    private static async Task FailAsync(Http2Connection connection, string trouble)
    {
        switch (trouble)
        {
            case "closed at once":
                break;
            case "closed after the greeting":
                await connection.ReadGreetingAsync();
                break;
            case "accepted and silent":
                await Task.Delay(Timeout.InfiniteTimeSpan, connection.Ending);
                break;
            case "HTTP/1.1":
                await connection.ReadGreetingAsync();
                await connection.WriteAsync("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
                break;
            case "each stream refused":
                await connection.GreetAsync();
                while (true)
                    await connection.ResetAsync(await connection.TakeRequestAsync(), RefusedStream);

            default:
                throw new ArgumentOutOfRangeException(nameof(trouble), trouble, "The test does not know it.");
        }
    }

    // Who gets through finds a server that takes requests and answers none: the test would fail.
    private static async Task ServeAsync(Http2Connection connection)
    {
        await connection.GreetAsync();
        await connection.TakeRequestAsync();
    }

    /// <summary>Nobody accepts, and there is no place left to wait for it.</summary>
    private async Task<string> StartFullAsync()
    {
        var listener = new Socket(SocketType.Stream, ProtocolType.Tcp);
        Keep(new Closing(listener));
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen(0);
        while (true)
        {
            var waiting = new Socket(SocketType.Stream, ProtocolType.Tcp);
            Keep(new Closing(waiting));
            using var full = CancellationTokenSource.CreateLinkedTokenSource(Token);
            full.CancelAfter(TimeSpan.FromMilliseconds(500));
            try
            {
                await waiting.ConnectAsync(listener.LocalEndPoint!, full.Token);
            }
            catch (OperationCanceledException) when (!Token.IsCancellationRequested)
            {
                return $"http://{listener.LocalEndPoint}";
            }
        }
    }

    private static SslServerAuthenticationOptions Tls(bool askForCertificate) => new()
    {
        ServerCertificateContext = CertificateShapes.Under(CertificateShapes.Ca(null)).Identity,
        ApplicationProtocols = [SslApplicationProtocol.Http2],
        EnabledSslProtocols = OperatingSystem.IsLinux() ? SslProtocols.Tls13 : SslProtocols.None,
        ClientCertificateRequired = askForCertificate,
        RemoteCertificateValidationCallback = (_, shown, _, _) => !askForCertificate || shown is not null,
    };

    private sealed class Closing(IDisposable disposable) : IAsyncDisposable
    {
        public ValueTask DisposeAsync()
        {
            disposable.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
