using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using Etcd.Client;
using Etcd.TestKit.Certificates;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Member;

/// <summary>
/// Goal: this project and etcd accept the same certificates, except as docs/tls.md lists. Method: each test runs against both; an assertion that
/// depends on <c>isOurs</c> is an intended difference.
/// </summary>
[Needs("etcd")]
public sealed class CertificateTests : IDisposable
{
    private static readonly string[] Traced = ["-f", "--seccomp-bpf", "-e", "trace=openat"];

    private readonly TempFolder _folder = new();
    private readonly IssuedCertificate _ca = CertificateShapes.Ca(null);
    private readonly string _url = $"https://127.0.0.1:{FreePorts.Take()}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task The_client_and_peer_ports_verify_each_shape(bool isOurs)
    {
        string bundle = _folder.Write("ca", string.Concat(CertificateShapes.All.Values.SelectMany(s => s.Trusted).Select(c => c.Pem).Distinct()));
        await using ServerProcess server = Create(isOurs, $"--trusted-ca-file={bundle}", $"--peer-trusted-ca-file={bundle}");
        string[] urls = [_url, "https://" + server.PeerEndpoint];
        server.Flags =
            [.. server.Flags, $"--listen-peer-urls={urls[1]}", $"--peer-cert-file={_folder.File("cert")}", $"--peer-key-file={_folder.File("key")}"];
        await server.StartAsync(Token);

        foreach (string url in urls)
        {
            foreach ((string name, CertificateShape shape) in CertificateShapes.All)
                Assert.Equal((name, shape.Refusal is null || (shape.EtcdAccepts && !isOurs)), (name, await shape.CallAsync(url, Token)));
        }

        _folder.Write("ca", _ca.Pem);
        foreach (string url in urls)
        {
            Assert.Equal(isOurs, await CertificateShapes.Under(_ca).CallAsync(url, Token));
            Assert.Equal(!isOurs, await CertificateShapes.All["root: leaf"].CallAsync(url, Token));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task Clients_verify_each_shape(bool isOurs)
    {
        foreach ((string name, CertificateShape shape) in CertificateShapes.All)
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            (string url, string ca) = ($"https://localhost:{((IPEndPoint)listener.LocalEndpoint).Port}", _folder.Write("ca", shape.TrustedPem));
            await using IAsyncDisposable client = isOurs
                ? new EtcdClient(new EtcdClientOptions { Endpoints = { url }, Tls = new() { CaFile = ca }, ConnectTimeout = Patience })
                : EtcdCtl.Start(url, $"--cacert={ca}", "get", "k");
            _ = (client as EtcdClient)?.Kv.GetAsync("k", cancellationToken: Token).AsTask();

            bool isAccepted = await shape.ServeAsync(listener, Token).WaitAsync(Patience, Token);
            Assert.Equal((name, shape.ServerRefusal is null || (shape.EtcdAccepts && !isOurs)), (name, isAccepted));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_PEM_revocation_list_is_read(bool isOurs)
    {
        using var ca = new TestCa();
        TestCertificate[] clients = [ca.Issue("first"), ca.Issue("second"), ca.Issue("good")];
        string lists = string.Concat(clients[..2].Select(c => PemEncoding.WriteString("X509 CRL", File.ReadAllBytes(ca.Revoke(c))) + "\n"));
        await using ServerProcess server = Create(isOurs, $"--trusted-ca-file={ca.File}", $"--client-crl-file={_folder.Write("crl", lists)}");
        await server.StartAsync(Token);

        bool[] accepted = await Task.WhenAll(
            clients.Select(c => CertificateShape.CallAsync(_url, SslStreamCertificateContext.Create(c.Certificate, null, offline: true), Token)));

        Assert.Equal([false, !isOurs, true], accepted);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Needs("openssl")]
    public async Task An_Ed25519_key_works_only_on_the_remote_side(bool isOurs)
    {
        (string cert, string key) = (_folder.File("ed.pem"), _folder.File("ed.key"));
        await CapturedProcess.RunAsync(
            "openssl", ["req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=ed", "-out", cert, "-keyout", key], cancellation: Token);
        await using ServerProcess server = Create(isOurs, $"--trusted-ca-file={cert}");
        await server.StartAsync(Token);
        string[] put = [$"--cacert={_folder.Write("ca", _ca.Pem)}", $"--cert={cert}", $"--key={key}", "put", "k", "v"];
        Assert.Equal("OK\n", (await EtcdCtl.RunAsync(_url, put, Token)).Stdout);

        server.Flags = [.. server.Flags, $"--cert-file={cert}", $"--key-file={key}"];
        await server.StartAsync(isOurs ? "cannot use an Ed25519 key" : "serving client traffic securely", Token);
    }

    [Fact]
    [Needs("strace", "printenv")]
    public async Task Etcdctl_with_a_CA_skips_the_system_roots_but_not_for_its_children()
    {
        await using ServerProcess server = Create(isOurs: true);
        await server.StartAsync(Token);
        string roots = _folder.Write("roots", _ca.Pem);

        CommandResult result = await CapturedProcess.RunAsync(
            "strace",
            [
                .. Traced, CtlProgram.Own.Executable, $"--endpoints={_url}", "--dial-timeout=1m", "--command-timeout=1m",
                $"--cacert={_folder.Write("ca", _ca.Pem)}", "lock", "l", "printenv", "SSL_CERT_FILE",
            ],
            new Dictionary<string, string> { ["SSL_CERT_FILE"] = roots },
            cancellation: Token);

        Assert.Equal(roots + "\n", result.Stdout);
        Assert.Contains(_folder.File("ca"), result.Stderr, StringComparison.Ordinal);
        Assert.DoesNotContain(roots, result.Stderr, StringComparison.Ordinal);
    }

    /// <summary>The empty CA file ends the server after it has built its own chain, which is when .NET would load the roots.</summary>
    [Theory]
    [InlineData("", false)]
    [InlineData("https://127.0.0.1:1", true)]
    [Needs("strace")]
    public async Task The_server_reads_the_system_roots_only_if_a_setting_needs_them(string collector, bool expected)
    {
        await using ServerProcess server = Create(isOurs: true, $"--trusted-ca-file={_folder.Write("empty", "")}", $"--advertise-client-urls={_url}");
        string roots = _folder.Write("roots", _ca.Pem);

        CommandResult result = await CapturedProcess.RunAsync(
            "strace",
            [.. Traced, server.Program.Executable, $"--data-dir={server.DataFolder}", $"--listen-peer-urls=http://{server.PeerEndpoint}", .. server.Flags],
            new Dictionary<string, string> { ["SSL_CERT_FILE"] = roots, ["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector, ["OTEL_SDK_DISABLED"] = "true" },
            cancellation: Token);

        Assert.Contains("empty has no PEM certificate", result.Stderr, StringComparison.Ordinal);
        Assert.Equal(expected, result.Stderr.Contains(roots, StringComparison.Ordinal));
    }

    /// <summary>Without --client-cert-auth, nothing in the flags needs the system's roots, so the member has skipped them at its start.</summary>
    [Theory]
    [InlineData("--client-cert-auth=false")]
    [InlineData("--client-cert-auth=true")]
    public async Task A_peer_that_is_added_later_is_verified_with_the_system_roots(string flag)
    {
        await using ServerProcess server = Create(isOurs: true, flag);
        server.Environment = new Dictionary<string, string> { ["SSL_CERT_FILE"] = _folder.Write("roots", _ca.Pem) };
        await server.StartAsync(Token);
        using var peer = new TcpListener(IPAddress.Loopback, 0);
        peer.Start();

        await EtcdCtl.RunAsync(server.Endpoint, ["member", "add", "next", "--learner", $"--peer-urls=https://{peer.LocalEndpoint}"], Token);

        CertificateShape trusted = CertificateShapes.Under(_ca, null, CertificateShapes.AnyUsage);
        await server.Process.WaitUntilAsync("a request", async () => await trusted.ServeAsync(peer, Token), Token);
        Assert.False(await CertificateShapes.Under(CertificateShapes.Ca(null)).ServeAsync(peer, Token));
    }

    private ServerProcess Create(bool isOurs, params string[] flags)
    {
        IssuedCertificate own = CertificateShapes.Leaf(_ca, CertificateShapes.AnyUsage);
        var server = ServerProcess.Create(isOurs ? ServerProgram.Ours : ServerProgram.Real);
        server.Flags =
        [
            "--unsafe-no-fsync", "--heartbeat-interval=20", "--election-timeout=200", $"--listen-client-urls={server.ClientUrl},{_url}",
            $"--cert-file={_folder.Write("cert", own.Pem)}", $"--key-file={_folder.Write("key", own.Key.ExportPkcs8PrivateKeyPem())}", .. flags,
        ];
        return server;
    }
}
