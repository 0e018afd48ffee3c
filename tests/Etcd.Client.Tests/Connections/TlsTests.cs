using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Certificates;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;

namespace Etcd.Client.Tests.Connections;

/// <summary>Goal: TLS as configured, and certificates from files that are replaced while the client runs.</summary>
public sealed class TlsTests : ClientSuite
{
    private readonly TempFolder _folder = new();
    private readonly TestCa _authority = new();

    protected override string Url => throw new NotSupportedException();

    [Fact]
    public async Task A_client_with_a_certificate_from_the_CA_is_served()
    {
        EtcdTlsOptions tls = Issue("client");
        InProcessMember member = await StartAsync(tls);

        EtcdClient client = NewClient(member.Url, options => options.Tls = tls);
        await client.Kv.PutAsync("k", "v", cancellationToken: Token);

        Assert.Equal("v", (await client.Kv.GetAsync("k", cancellationToken: Token))!.Value.ToString());
    }

    /// <summary>Retries would only delay the news until the timeout.</summary>
    [Theory]
    [InlineData("another authority", "not trusted")]
    [InlineData("the system's authorities", "not trusted")]
    [InlineData("another name", "not for 'elsewhere'")]
    [Trait("Category", "CI")]
    public async Task A_server_that_is_not_trusted_is_named_at_once(string trouble, string expected)
    {
        using var other = new TestCa();
        EtcdTlsOptions tls = Issue("client");
        InProcessMember member = await StartAsync(tls);
        tls.CaFile = trouble == "another authority" ? other.File : tls.CaFile;
        tls.ServerName = trouble == "another name" ? "elsewhere" : null;

        EtcdClient client = NewClient(member.Url, options =>
        {
            options.Tls = trouble == "the system's authorities" ? null : tls;
            options.Timeout = Timeout.InfiniteTimeSpan;
        });
        Func<Task>[] calls =
        [
            async () => await client.Kv.PutAsync("k", "v", cancellationToken: Token),
            async () => await client.Watch.StartAsync("k", cancellationToken: Token),
            async () => await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(10), Token),
        ];

        foreach (Func<Task> call in calls)
        {
            EtcdUnavailableException refused = await Assert.ThrowsAsync<EtcdUnavailableException>(() => call().WaitAsync(Patience, Token));
            Assert.Contains(expected, refused.Message, StringComparison.Ordinal);
            Assert.Equal((false, false), (refused.IsTransient, refused.OutcomeUnknown));
        }
    }

    /// <summary>A server on Linux only closes the connection then.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "CI")]
    public async Task A_client_whose_certificate_is_refused_is_told_where_to_look(bool hasCertificate)
    {
        using var other = new TestCa();
        EtcdTlsOptions tls = Issue("client");
        InProcessMember member = await StartAsync(tls);
        TestCertificate strange = other.Issue("stranger");

        EtcdClient client = NewClient(member.Url, options =>
        {
            options.Tls = new EtcdTlsOptions { CaFile = tls.CaFile, CertFile = hasCertificate ? strange.File : null, KeyFile = hasCertificate ? strange.Key : null };
            options.Retry.MaxRetries = 0;
        });

        EtcdUnavailableException refused = await Assert.ThrowsAsync<EtcdUnavailableException>(async () => await client.Kv.PutAsync("k", "v", cancellationToken: Token));
        Assert.Contains("certificate", refused.Message, StringComparison.Ordinal);
        Assert.False(refused.OutcomeUnknown);
    }

    [Theory]
    [InlineData("root: common name only", "use SANs instead")]
    [InlineData("intermediate: expired anchor", "has expired")]
    public async Task A_refusal_names_its_cause(string shape, string expected) =>
        Assert.Contains(expected, await FailAsync(CertificateShapes.All[shape], skipsVerification: false), StringComparison.Ordinal);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_missing_intermediate_is_not_downloaded(bool skipsVerification)
    {
        using var issuer = new TcpListener(IPAddress.Loopback, 0);
        issuer.Start();
        IssuedCertificate root = CertificateShapes.Ca(null);
        var access = new X509AuthorityInformationAccessExtension(null, [$"http://{issuer.LocalEndpoint}/ca.crt"]);

        string error = await FailAsync(new([root], [CertificateShapes.Leaf(CertificateShapes.Ca(root), access)]), skipsVerification);

        Assert.Equal(!skipsVerification, error.Contains("not downloaded", StringComparison.Ordinal));
        Assert.False(issuer.Pending());
    }

    [Fact]
    public async Task A_replaced_CA_file_applies_to_the_next_connection()
    {
        EtcdTlsOptions tls = Issue("client");
        InProcessMember member = await StartAsync(tls);
        tls.CaFile = _folder.Write("ca.pem", CertificateShapes.Ca(null).Pem);
        EtcdClient client = NewClient(member.Url, options => options.Tls = tls);
        await Assert.ThrowsAsync<EtcdUnavailableException>(async () => await client.Kv.GetAsync("k", cancellationToken: Token));

        File.Copy(_authority.File, tls.CaFile, overwrite: true);

        Assert.Null(await client.Kv.GetAsync("k", cancellationToken: Token));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task New_connections_use_the_certificate_that_is_in_the_file_now(bool isSecret)
    {
        Assert.SkipWhen(isSecret && OperatingSystem.IsWindows(), "Symbolic links need a privilege on Windows.");
        Func<string, EtcdTlsOptions> issue = isSecret ? MountSecret : Issue;
        EtcdTlsOptions tls = issue("first");
        X509Certificate2 server = _authority.Issue("server", ["127.0.0.1"]).Certificate;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        EtcdClient client = NewClient($"https://127.0.0.1:{((IPEndPoint)listener.LocalEndpoint).Port}", options =>
        {
            options.Tls = tls;
            options.Timeout = Timeout.InfiniteTimeSpan;
        });
        using var stopped = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task calling = client.Kv.GetAsync("k", cancellationToken: stopped.Token).AsTask();

        string first = await ShownAsync(listener, server);
        issue("second");
        var shown = new HashSet<string> { first };
        await UntilAsync(async () =>
        {
            shown.Add(await ShownAsync(listener, server));
            return shown.Contains("CN=second");
        });

        Assert.Equal("CN=first", first);
        Assert.Contains("CN=second", shown);
        await stopped.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => calling);
    }

    /// <summary>The certificate of the next client that shows one.</summary>
    private static async Task<string> ShownAsync(TcpListener listener, X509Certificate2 certificate)
    {
        while (true)
        {
            try
            {
                return await TakeAsync(listener, certificate);
            }
            catch (IOException)
            {
                // On a busy machine a client may give the connection up before the handshake is over.
            }
        }
    }

    private static async Task<string> TakeAsync(TcpListener listener, X509Certificate2 certificate)
    {
        using Socket socket = await listener.AcceptSocketAsync(Token);
        await using var stream = new SslStream(new NetworkStream(socket));
        await stream.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificate = certificate,
                ClientCertificateRequired = true,
                ApplicationProtocols = [SslApplicationProtocol.Http2],
                EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
                RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null,
            },
            Token);
        return stream.RemoteCertificate!.Subject;
    }

    /// <summary>The error of a call to a server that only performs the handshake.</summary>
    private async Task<string> FailAsync(CertificateShape server, bool skipsVerification)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        EtcdClient client = NewClient($"https://{listener.LocalEndpoint}", options =>
        {
            string ca = _folder.Write("ca.pem", server.TrustedPem);
            options.Tls = new EtcdTlsOptions { CaFile = ca, ServerName = "localhost", SkipServerVerification = skipsVerification };
            options.Retry.MaxRetries = 0;
        });
        Task call = client.Kv.GetAsync("k", cancellationToken: Token).AsTask();
        Assert.Equal(skipsVerification, await server.ServeAsync(listener, Token));
        listener.Stop();
        return (await Assert.ThrowsAsync<EtcdUnavailableException>(() => call)).Message;
    }

    /// <summary>As Kubernetes mounts a Secret: the files are links through "..data", and only that link changes.</summary>
    private EtcdTlsOptions MountSecret(string client)
    {
        Directory.CreateDirectory(_folder.File(client));
        Issue(client, _folder.File($"{client}/tls.crt"), _folder.File($"{client}/tls.key"));
        File.Delete(_folder.File("..data"));
        Directory.CreateSymbolicLink(_folder.File("..data"), client);
        return new EtcdTlsOptions { CaFile = _authority.File, CertFile = Link("tls.crt"), KeyFile = Link("tls.key") };

        string Link(string name) =>
            File.Exists(_folder.File(name)) ? _folder.File(name) : File.CreateSymbolicLink(_folder.File(name), $"..data/{name}").FullName;
    }

    private EtcdTlsOptions Issue(string client)
    {
        Issue("localhost", _folder.File("server.pem"), _folder.File("server.key"));
        Issue(client, _folder.File("client.pem"), _folder.File("client.key"));
        return new EtcdTlsOptions
        {
            CaFile = _authority.File,
            CertFile = _folder.File("client.pem"),
            KeyFile = _folder.File("client.key"),
        };
    }

    private async Task<InProcessMember> StartAsync(EtcdTlsOptions tls) => Keep(await InProcessMember.StartAsync("https://127.0.0.1:0", options => options with
    {
        CertFile = _folder.File("server.pem"),
        KeyFile = _folder.File("server.key"),
        TrustedCaFile = tls.CaFile!,
        ClientCertAuth = true,
    }));

    private void Issue(string name, string certFile, string keyFile)
    {
        TestCertificate issued = _authority.Issue(name, [IPAddress.Loopback.ToString()], ["localhost"]);
        File.Copy(issued.Key, keyFile, overwrite: true);
        File.Copy(issued.File, certFile, overwrite: true);
    }
}
