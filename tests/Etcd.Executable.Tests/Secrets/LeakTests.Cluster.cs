using System.IO.Compression;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;
using Etcd.AppHost.Tests.Telemetry;
using Etcd.CommandLine.Commands;
using Etcd.Ctl;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Grpc.Net.Client;
using static Etcd.Executable.Tests.Secrets.OptionDeclarations;

namespace Etcd.Executable.Tests.Secrets;

/// <content>Three members, which get every secret from their arguments, their environment and a file respectively.</content>
public sealed partial class LeakTests
{
    private const string LastWrite = "the last write";

    private readonly int _ports = FreePorts.TakeRow(9);

    private string RootPassword => _secretMarkers["initial-root-password"];

    [Fact]
    public async Task A_running_cluster_its_tools_and_its_browser_show_no_secret()
    {
        await using OtlpReceiver telemetry = await OtlpReceiver.StartAsync();
        await using FakeS3 s3 = await FakeS3.StartAsync();
        MakeCaOutput ca = await MakeCaOutput.CreateAsync();
        _secretMarkers.Add("issuing-ca", ca.WithKey);
        _secretMarkers.Add("the CA's key", MakeCaOutput.Pem(ca.WithKey).Split('\n')[^4]);
        int requests = 0;
        s3.Fault = http => http.Request.Method == "CONNECT" || (http.Request.Method == "PUT" && Interlocked.Increment(ref requests) == 1)
            ? FakeS3.RefuseAsync(http, 403, "AccessDenied")
            : Task.FromResult(false);
        Dictionary<string, string> environment = MemberEnvironment(telemetry);
        await using FakeIssuer issuer = await FakeIssuer.StartAsync();
        string tokenFile = _folder.Write("own-token", Marked("the member's token", issuer.Token("member")));
        issuer.List(
            new { audience = "etcd", keysUrl = issuer.Url + "/keys", tokenFile, rules = FakeIssuer.RulesFor("root") },
            new { audience = "failing", keysUrl = issuer.Url + "/missing", tokenFile, rules = FakeIssuer.RulesFor() });
        environment["ETCD_AUTH_ISSUERS"] = issuer.ListFile;
        await using CapturedProcess first = Start(0, s3, environment), second = Start(1, s3, environment), third = Start(2, s3, environment);
        CapturedProcess[] members = [first, second, third];
        await Task.WhenAll(members.Select(static member => member.WaitForLineAsync("ready to serve client requests", Cancel)));

        await UseTokenAsync();
        await UseExternalTokensAsync(issuer);
        await UseEtcdctlAsync();
        await UseBrowserAsync();
        await ReadRoutesAsync();
        await AsRootAsync("put", "last", LastWrite);
        await first.WaitUntilAsync("the archive", () => new(SearchArchive(s3).Contains(LastWrite, StringComparison.Ordinal)), Cancel);
        await UseOtherProgramsAsync(s3, environment);

        await telemetry.WaitForAsync("traces", "Authenticate");
        await telemetry.WaitForAsync("metrics", "etcd.server.caller.calls");
        await telemetry.WaitForAsync("logs", "starting an etcd server");
        foreach (CapturedProcess member in members)
        {
            member.Send(Signal.Kill);
            _secretMarkers.Search("a member's log or audit log", (await member.WaitForExitAsync(Cancel)).Output);
        }

        Assert.Contains(first.StdoutLines, static line => line.Contains("UserAdd", StringComparison.Ordinal));
        foreach (string signal in (string[])["traces", "metrics", "logs"])
            _secretMarkers.Search($"exported {signal}", string.Concat(telemetry.Received(signal)));

        _secretMarkers.AssertNoLeak();
    }

    private static IEnumerable<string> AsArguments(IEnumerable<(string Name, string Value)> settings) => settings.Select(static s => $"--{s.Name}={s.Value}");

    /// <summary>The server's string literals that look like paths. These include the routes of all ports, which a process does not list.</summary>
    private static IEnumerable<string> ServerPaths()
    {
        using var file = new PEReader(File.OpenRead(typeof(ServerOptions).Assembly.Location));
        MetadataReader metadata = file.GetMetadataReader();
        for (UserStringHandle next = MetadataTokens.UserStringHandle(1); !next.IsNil; next = metadata.GetNextHandle(next))
        {
            if (Regex.Match(metadata.GetUserString(next), "^/[a-z][a-z0-9/_-]*") is { Success: true } path)
                yield return path.Value;
        }
    }

    private string ClientUrl(int member) => $"http://127.0.0.1:{_ports + member}";

    private string PeerUrl(int member) => $"https://127.0.0.1:{_ports + 4 + member}";

    private IEnumerable<(string Name, string Value)> Secrets() => ServerSecrets.Select(flag => (flag.Name, _secretMarkers[flag.Name]));

    private (string Name, string Value)[] Settings(int member, FakeS3 s3) =>
    [
        ("name", $"m{member}"), ("data-dir", _folder.File($"m{member}")), ("auto-bootstrap", "true"), ("unsafe-no-fsync", "true"),
        ("listen-client-urls", $"{ClientUrl(member)},https://127.0.0.1:{_ports + member}"), ("advertise-client-urls", ClientUrl(member)),
        ("listen-peer-urls", PeerUrl(member)), ("initial-advertise-peer-urls", PeerUrl(member)),
        ("initial-cluster", $"m0={PeerUrl(0)},m1={PeerUrl(1)},m2={PeerUrl(2)}"),
        ("managed-users", "app:readwrite:app/"), ("bcrypt-cost", "4"), ("archive", s3.Location.Name), ("archive-s3-endpoint", s3.Url),
        // Every request is slow, and so logged.
        ("log-level", "debug"), ("warning-apply-duration", "1ns"), ("warning-unary-request-duration", "1ns"), ("audit-log", "stdout"),
    ];

    private Dictionary<string, string> MemberEnvironment(OtlpReceiver telemetry) => new(ManagedPasswords())
    {
        ["AWS_EC2_METADATA_DISABLED"] = "true",
        ["AWS_ACCESS_KEY_ID"] = "key",
        ["AWS_SECRET_ACCESS_KEY"] = _secretMarkers["AWS_SECRET_ACCESS_KEY"],
        ["AWS_SESSION_TOKEN"] = _secretMarkers["AWS_SESSION_TOKEN"],
        ["OTEL_EXPORTER_OTLP_ENDPOINT"] = telemetry.Address.Replace("://", $"://user:{_secretMarkers["OTLP endpoint"]}@", StringComparison.Ordinal),
        ["OTEL_EXPORTER_OTLP_HEADERS"] = $"api-key={_secretMarkers["OTLP header"]}",
        ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf",
        ["OTEL_BSP_SCHEDULE_DELAY"] = "200",
        ["OTEL_BLRP_SCHEDULE_DELAY"] = "200",
        ["OTEL_METRIC_EXPORT_INTERVAL"] = "1000",
    };

    private CapturedProcess Start(int member, FakeS3 s3, Dictionary<string, string> environment)
    {
        (string Name, string Value)[] all = [.. Settings(member, s3), .. Secrets()];
        IEnumerable<string> arguments = member switch
        {
            0 => AsArguments(all),
            1 => AsArguments(Settings(member, s3)),
            _ => ["--config-file", _folder.Write("etcd.yml", string.Concat(all.Select(static s => $"{s.Name}: '{s.Value}'\n")))],
        };
        // The first and the last member warn that they ignore these.
        var variables = ServerSecrets.ToDictionary(static flag => flag.EnvironmentVariable, flag => _secretMarkers[flag.Name]);
        variables["ETCD_HIDE_CALLERS"] = $"{member == 1}";
        return CapturedProcess.Start(ServerProgram.Ours.Executable, arguments, environment.Concat(variables).ToDictionary());
    }

    private Task<CommandResult> EtcdctlAsync(string[] arguments, Dictionary<string, string>? variables = null) =>
        RunAsync(new EtcdctlCommand(), ["--endpoints", ClientUrl(0), "--debug", "--command-timeout=1m", "--dial-timeout=1m", .. arguments], variables);

    private async Task AsRootAsync(params string[] arguments)
    {
        CommandResult result = await EtcdctlAsync(["--user", $"root:{RootPassword}", .. arguments]);
        Assert.True(result.ExitCode == 0, result.ToString());
    }

    private async Task UseTokenAsync()
    {
        using var channel = GrpcChannel.ForAddress(ClientUrl(0));
        var auth = new Protocol.Etcdserverpb.Auth.AuthClient(channel);
        string token = (await auth.AuthenticateAsync(new() { Name = "root", Password = RootPassword }, cancellationToken: Cancel)).Token;
        _secretMarkers.Add("root's token", token.Split('.')[0]);
        Assert.Equal(0, (await EtcdctlAsync(["--auth-jwt-token", token, "user", "list"])).ExitCode);
        Assert.NotEqual(0, (await EtcdctlAsync(["--auth-jwt-token", token + "x", "user", "list"])).ExitCode);
    }

    private string Marked(string secret, string token)
    {
        _secretMarkers.Add(secret, token.Split('.')[2]);
        return token;
    }

    private async Task UseExternalTokensAsync(FakeIssuer issuer)
    {
        string valid = Marked("an external token", issuer.Token("root"));
        string[] refused = [Marked("an expired token", issuer.Token("root", seconds: 0)), Marked("a token without a rule", issuer.Token("ann")), "x" + valid];
        foreach (string token in refused.Prepend(valid))
        {
            Assert.Equal(token == valid, (await EtcdctlAsync(["--token-file", _folder.Write("token", token), "put", "t", "1"])).ExitCode == 0);
            Assert.Equal(token == valid, (await EtcdctlAsync(["--user=root", "--password", token, "put", "t", "1"])).ExitCode == 0);
        }

        // In the wrong place.
        Assert.NotEqual(0, (await EtcdctlAsync(["--user", valid, "--password", valid, "get", "t"])).ExitCode);
        Assert.NotEqual(0, (await EtcdctlAsync(["--token-file", valid, "get", "t"])).ExitCode);
    }

    private async Task UseEtcdctlAsync()
    {
        await AsRootAsync("user", "add", $"ann:{_secretMarkers["a new password"]}");
        await AsRootAsync("put", "a", "1");
        await AsRootAsync("put", "a", "2");
        // It prints the command that undoes it.
        await AsRootAsync("rollback", "a", "--to=2");
        await AsRootAsync("top", "--once", "--cluster");
        foreach (string password in ManagedPasswords().Values)
            await EtcdctlAsync(["--user=app", "--password", password, "user", "add", $"denied:{_secretMarkers["a denied password"]}"]);

        foreach ((string[] words, ConsoleCommand command) in Commands(new EtcdctlCommand()))
        {
            string[] secrets = [.. SecretFlags(command).Select(flag => $"{flag}={ValueOf(flag)}")];
            if (words.Length > 0 && secrets.Length > 0)
                await EtcdctlAsync(["--user=root", "--password", RootPassword, .. words, .. secrets, ClientUrl(1)]);
        }

        foreach (string flag in SecretFlags(new EtcdctlCommand()))
        {
            string variable = "ETCDCTL_" + flag[2..].ToUpperInvariant().Replace('-', '_');
            string value = $"ann:{_secretMarkers[flag]}";
            Assert.NotEqual(0, (await EtcdctlAsync(["--user=ann", flag, value, "get", "a"])).ExitCode);
            Assert.NotEqual(0, (await EtcdctlAsync(["get", "a"], new() { [variable] = value, [variable + "X"] = value })).ExitCode);
        }

        await EtcdctlAsync(["--user", $"root:{RootPassword}", "diagnose", "--bundle", _folder.File("bundle.zip")]);
        await EtcdctlAsync(["--user", $"root:{RootPassword}", "diagnose", "--security"]);
        Assert.NotEqual(0, (await EtcdctlAsync(["--cacert-data", _secretMarkers["issuing-ca"], "get", "a"])).ExitCode);
        await using ZipArchive bundle = await ZipFile.OpenReadAsync(_folder.File("bundle.zip"), Cancel);
        Assert.NotEmpty(bundle.Entries);
        foreach (ZipArchiveEntry entry in bundle.Entries)
            _secretMarkers.Search($"the bundle's {entry.Name}", await entry.OpenAsync(Cancel));

        // Beside a flag for the password, that for the user is only a name.
        string ValueOf(string flag) => flag.EndsWith("-user", StringComparison.Ordinal) ? "ann" : _secretMarkers[flag];

        static IEnumerable<string> SecretFlags(ConsoleCommand command) =>
            command.OwnFlags.Where(static flag => flag.IsSecret).Select(static flag => "--" + flag.LongName);
    }

    private async Task UseOtherProgramsAsync(FakeS3 s3, Dictionary<string, string> environment)
    {
        string server = ServerProgram.Ours.Executable;
        string etcdutl = Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "etcdutl.exe" : "etcdutl");
        string[][] commands =
        [
            [server, "recover", "--", .. AsArguments(Settings(0, s3).Concat(Secrets()))],
            [server, "probe", _secretMarkers.Urls[0]],
            [etcdutl, "archive", "list", s3.Location.Name, "--s3-endpoint", s3.Url],
            [etcdutl, "archive", "list", $"s3://key:a/{_secretMarkers["URL"]}@bucket", "--s3-endpoint", s3.Url],
        ];
        foreach (string[] command in commands)
            _secretMarkers.Search(command[1], (await CapturedProcess.RunAsync(command[0], command[1..], environment, cancellation: Cancel)).Output);

        var proxied = new Dictionary<string, string>(environment)
        {
            ["https_proxy"] = s3.Url.Replace("://", $"://user:{_secretMarkers["proxy"]}@", StringComparison.Ordinal),
            ["no_proxy"] = "none.test",
        };
        CommandResult refused = await CapturedProcess.RunAsync(
            etcdutl, ["archive", "list", s3.Location.Name, "--s3-endpoint=https://127.0.0.1:1"], proxied, cancellation: Cancel);
        Assert.Matches("proxy.*status.*403", refused.Stderr);
        _secretMarkers.Search("a proxy's refusal", refused.Output);

        // A fourth member takes the cluster for its discovery service, which refuses its password.
        string[] discovery = ["--auto-bootstrap=false", "--initial-cluster=", "--discovery-token=t", "--discovery-user=ann", "--discovery-endpoints", ClientUrl(0)];
        await using var fourth = CapturedProcess.Start(server, [.. AsArguments(Settings(3, s3).Concat(Secrets())), .. discovery], environment);
        await fourth.WaitForLineAsync("authentication failed", Cancel);
        _secretMarkers.Search("the log of a discovery", string.Join('\n', fourth.Lines));
    }

    private async Task UseBrowserAsync()
    {
        string url = $"http://127.0.0.1:{_ports + 8}";
        await using var browser = CapturedProcess.Start(
            BrowserProgram,
            ["--listen", url, .. BrowserFlags.Where(IsSecret).ExceptBy([ClientSecretFlag], static f => f.Name).Select(f => $"{f.Name}=ann:{_secretMarkers[f.Name]}")],
            new Dictionary<string, string>
            {
                ["ConnectionStrings__etcd"] = $"Endpoints={ClientUrl(0)};Username=root;Password={RootPassword}",
                ["Logging__Console__LogLevel__Default"] = "Debug",
            });
        await browser.WaitForLineAsync("The key browser is listening", Cancel);
        using var http = new HttpClient();
        foreach (string password in (string[])[_secretMarkers["a wrong password"], RootPassword])
        {
            string page = await GetAsync(http, url + "/sign-in");
            using var form = new FormUrlEncodedContent(
            [
                .. Regex.Matches(page, "type=\"hidden\" name=\"(.+?)\" value=\"(.+?)\"").Select(static m => KeyValuePair.Create(m.Groups[1].Value, m.Groups[2].Value)),
                new("Given.User", "root"), new("Given.Password", password),
            ]);
            using HttpResponseMessage response = await http.PostAsync(new Uri(url + "/sign-in"), form, Cancel);
            _secretMarkers.Search("the sign-in page", response.EnsureSuccessStatusCode() + await response.Content.ReadAsStringAsync(Cancel));
        }

        IEnumerable<string> pages = Browser.ExportedTypes
            .SelectMany(static type => type.GetCustomAttributes(inherit: false).OfType<Microsoft.AspNetCore.Components.RouteAttribute>())
            .Select(route => url + route.Template);
        Assert.Contains("You are signed in", string.Concat(await Task.WhenAll(pages.Select(page => GetAsync(http, page)))), StringComparison.Ordinal);
        _secretMarkers.Search("the browser's log", string.Join('\n', browser.Lines));
    }

    private async Task ReadRoutesAsync()
    {
        var peer = new JoinCertificates(new Secret(_secretMarkers["join-secret"]), [EtcdUrl.Parse(PeerUrl(0))]);
        using var handler = new SocketsHttpHandler { SslOptions = peer.Anchors.Current.ForClient("127.0.0.1", false) };
        handler.SslOptions.ClientCertificateContext = peer.Own.Current;
        using var http = new HttpClient(handler);
        string[] paths = [.. ServerPaths().Distinct()];
        Assert.Empty(((string[])["/debug/vars", "/metrics", "/readyz", "/members"]).Except(paths));
        foreach (string port in Enumerable.Range(0, 3).SelectMany(member => (string[])[ClientUrl(member), PeerUrl(member)]))
        {
            foreach (string path in paths)
                await GetAsync(http, $"{port}{path}?verbose");
        }

        _secretMarkers.AssertNoLeak();
        string variables = await GetAsync(http, ClientUrl(0) + "/debug/vars");
        Assert.Contains("managed-users", variables, StringComparison.Ordinal);
        Assert.DoesNotContain("app:readwrite", variables, StringComparison.Ordinal);
        Assert.DoesNotContain("cmdline", await GetAsync(http, ClientUrl(1) + "/debug/vars"), StringComparison.Ordinal);
    }

    private async Task<string> GetAsync(HttpClient http, string url)
    {
        using HttpResponseMessage response = await http.GetAsync(new Uri(url), Cancel);
        string text = response + await response.Content.ReadAsStringAsync(Cancel);
        _secretMarkers.Search(url, text);
        return text;
    }

    private string SearchArchive(FakeS3 s3) => string.Concat(s3.Objects.Select(file => _secretMarkers.Search(
        $"the archive's {file.Key}",
        file.Value is [0x1f, 0x8b, ..] ? new GZipStream(new MemoryStream(file.Value), CompressionMode.Decompress) : new MemoryStream(file.Value))));
}
