using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Member;

/// <summary>Goal: https client URLs serve the real etcdctl and plain HTTP clients, and ask for client certificates if told to.</summary>
public sealed class TlsTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Needs("etcd")]
    public async Task An_https_URL_serves_etcdctl_and_HTTP_1_1()
    {
        using var certificates = new Certificates();
        await using ServerProcess server = Create(certificates);
        await server.StartAsync("serving client traffic securely", Token);

        CommandResult put = await CtlAsync(server, certificates.Trust, "put", "k", "v");
        CommandResult get = await CtlAsync(server, certificates.Trust, "get", "k");
        using var http = new HttpClient(new HttpClientHandler { ServerCertificateCustomValidationCallback = (_, shown, _, _) => shown!.Thumbprint == certificates.ServerThumbprint });

        Assert.Equal("OK\n", put.Stdout);
        Assert.Equal("k\nv\n", get.Stdout);
        Assert.Equal("""{"health":"true","reason":""}""", await http.GetStringAsync($"https://{server.Endpoint}/health", Token));
    }

    [Fact]
    [Needs("etcd")]
    public async Task A_client_that_does_not_trust_the_server_fails_and_is_logged()
    {
        using var certificates = new Certificates();
        await using ServerProcess server = Create(certificates);
        await server.StartAsync("serving client traffic securely", Token);

        await CtlInVainAsync(server, [], "put", "k", "v");
    }

    [Fact]
    [Needs("etcd")]
    public async Task Client_cert_auth_serves_only_clients_of_the_trusted_CA()
    {
        using var certificates = new Certificates();
        await using ServerProcess server = Create(certificates, "--client-cert-auth", "--trusted-ca-file", certificates.Authority);
        await server.StartAsync("serving client traffic securely", Token);

        CommandResult known = await CtlAsync(server, [.. certificates.Trust, .. certificates.Client], "put", "k", "v");
        await CtlInVainAsync(server, certificates.Trust, "put", "k", "w");
        await CtlInVainAsync(server, [.. certificates.Trust, .. certificates.Stranger], "put", "k", "w");
        CommandResult get = await CtlAsync(server, [.. certificates.Trust, .. certificates.Client], "get", "k");

        Assert.True(known.Stdout == "OK\n", known.ToString());
        Assert.Equal("k\nv\n", get.Stdout);
    }

    [Fact]
    public async Task An_https_URL_without_certificate_is_refused()
    {
        using var folder = new TempFolder();
        CommandResult result = await CapturedProcess.RunAsync(
            ServerProgram.Ours.Executable,
            ["--listen-client-urls", "https://127.0.0.1:0", "--advertise-client-urls", "https://127.0.0.1:0"],
            folder: folder.Path,
            cancellation: Token);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:0 with HTTPS scheme", result.Output, StringComparison.Ordinal);
    }

    private static ServerProcess Create(Certificates certificates, params string[] flags)
    {
        var server = ServerProcess.Create(ServerProgram.Ours);
        server.Flags =
        [
            "--unsafe-no-fsync", "--listen-client-urls", $"https://{server.Endpoint}", "--advertise-client-urls", $"https://{server.Endpoint}",
            "--cert-file", certificates.Server, "--key-file", certificates.ServerKey, .. flags,
        ];
        return server;
    }

    private static Task<CommandResult> CtlAsync(ServerProcess server, IReadOnlyList<string> certificates, params string[] command) =>
        EtcdCtl.RunAsync($"https://{server.Endpoint}", [.. certificates, .. command], Token);

    /// <summary>A command that is turned away, which the server logs. It would try until its time is over.</summary>
    private static async Task CtlInVainAsync(ServerProcess server, IReadOnlyList<string> certificates, params string[] command)
    {
        int before = Rejections(server);
        await using CapturedProcess ctl = EtcdCtl.Start($"https://{server.Endpoint}", [.. certificates, .. command]);
        await server.Process.WaitUntilAsync("a connection to be rejected", () => new(Rejections(server) > before), Token);
        Assert.Empty(ctl.StdoutLines);
    }

    private static int Rejections(ServerProcess server) =>
        server.Process.Lines.Count(l => l.Contains("rejected connection on client endpoint", StringComparison.Ordinal));

    /// <summary>An authority with a server and a client, and a client of another authority, as files.</summary>
    private sealed class Certificates : IDisposable
    {
        private readonly TestCa _ours = new();
        private readonly TestCa _other = new();
        private readonly TestCertificate _server;

        public Certificates()
        {
            _server = _ours.Issue("server", ["127.0.0.1"], ["localhost"]);
            Client = Show(_ours.Issue("client"));
            Stranger = Show(_other.Issue("stranger"));
        }

        public string Authority => _ours.File;

        public string Server => _server.File;

        public string ServerKey => _server.Key;

        public string ServerThumbprint => _server.Certificate.Thumbprint;

        public IReadOnlyList<string> Trust => ["--cacert", Authority];

        public IReadOnlyList<string> Client { get; }

        public IReadOnlyList<string> Stranger { get; }

        public void Dispose()
        {
            _ours.Dispose();
            _other.Dispose();
        }

        private static IReadOnlyList<string> Show(TestCertificate certificate) => ["--cert", certificate.File, "--key", certificate.Key];
    }
}
