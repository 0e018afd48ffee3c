using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Etcd.Protocol.Errors;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Issuers;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io.Os;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Auth;

/// <summary>Which external tokens are accepted, and how keys and rules are followed. Method: an issuer on loopback, and a fake clock.</summary>
public sealed class IssuerTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly FakeLogger _log = new();
    private readonly TempFolder _folder = new();
    private readonly StripedCounter _failures = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Task> _running = [];
    private FakeIssuer _issuer = null!;
    private ExternalTokens _tokens = null!;

    public async ValueTask InitializeAsync() => _issuer = await FakeIssuer.StartAsync(_clock);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_running);
        await _issuer.DisposeAsync();
        _stopping.Dispose();
        _folder.Dispose();
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_wrong_token_is_refused_with_its_cause_in_the_log()
    {
        using RSA weak = RSA.Create(1024), rsa = RSA.Create(2048);
        _issuer.Keys = [weak, rsa, .. _issuer.Keys];
        await StartAsync();
        string good = _issuer.Token("alice");
        foreach (string token in (string[])[good, _issuer.Token("alice", key: rsa), _issuer.Token("alice", algorithm: "PS256", key: rsa), With("aud", "etcd")])
            Assert.Equal("alice", await UserOfAsync(token));

        (string Token, string Cause)[] cases =
        [
            (With("aud", "etcd/"), "its audience 'etcd/' is not 'etcd'"),
            (_issuer.Token("alice", change: static claims => claims.Remove("aud")), "its audience '' is not"),
            (With("iss", _issuer.Url + "/"), "/' is not in --auth-issuers"),
            (_issuer.Token("alice", algorithm: "none"), "its algorithm 'none'"),
            (_issuer.Token("alice", algorithm: "HS256", key: rsa), "its algorithm 'HS256'"),
            (_issuer.Token("alice", seconds: 0), "it expired at 2030-01-01"),
            (_issuer.Token("alice", change: static claims => claims.Remove("exp")), "it has no expiry"),
            (With("nbf", _clock.GetUtcNow().ToUnixTimeSeconds() + 3000), "not valid before"),
            (With("sub", "ID:ALICE"), "matches its claims"),
            (With("exp", "soon"), "not a well-formed JWT"),
            (With("iss", new JsonObject()), "not a well-formed JWT"),
            ("a.b.c", "not a well-formed JWT"),
            (_issuer.Token("alice", key: weak), "verifies its signature"),
            (good[..(good.LastIndexOf('.') + 1)], "verifies its signature"),
            (good.Replace(good.Split('.')[1], _issuer.Token("root").Split('.')[1], StringComparison.Ordinal), "verifies its signature"),
        ];
        foreach ((string token, string cause) in cases)
        {
            _clock.Advance(TimeSpan.FromSeconds(10));
            _log.Collector.Clear();
            Assert.Matches("InvalidAuthToken|IssuerUnavailable", await UserOfAsync(token));
            Assert.Contains(cause, Assert.Single(Logged("cause")), StringComparison.Ordinal);
        }

        _clock.Advance(TimeSpan.FromHours(1));
        Assert.Equal("InvalidAuthToken", await UserOfAsync(good));
        Assert.Equal("'id:alice'", Logged("claimedSubject").Last());
    }

    [Fact]
    public async Task A_repeated_refusal_is_logged_once_per_interval()
    {
        await StartAsync();
        foreach (string cause in (string[])["a", "a", "b", "a", "b"])
            _ = _tokens.Refuse("alice", cause, EtcdErrors.InvalidAuthToken);

        _clock.Advance(TimeSpan.FromSeconds(10));
        _ = _tokens.Refuse("alice", "a", EtcdErrors.InvalidAuthToken);
        Assert.Equal(["a", "b", "a"], Logged("cause"));
    }

    [Fact]
    public void A_list_in_base64_may_have_a_byte_order_mark() =>
        Assert.Empty(IssuerList.Read("base64:" + Convert.ToBase64String("\uFEFF{\"issuers\":[]}"u8)).Issuers);

    [Fact]
    public async Task The_first_rule_whose_claims_all_match_names_the_user()
    {
        object[] rules =
        [
            new { claims = new { groups = "ops", verified = "true" }, user = "both" },
            new { claims = new { groups = "ops" }, user = "one" },
        ];
        _issuer.List(new { issuer = _issuer.Url, audience = "etcd", rules }, new { issuer = _issuer.Url, audience = "other", rules = FakeIssuer.RulesFor("alice") });
        await StartAsync();

        Assert.Equal("both", await UserOfAsync(_issuer.Token("alice", change: static claims => (claims["groups"], claims["verified"]) = ("ops", true))));
        Assert.Equal("one", await UserOfAsync(With("groups", new JsonArray("dev", "ops"))));
        Assert.Equal("alice", await UserOfAsync(With("groups", "devops")));
        Assert.Equal("InvalidAuthToken", await UserOfAsync(With("aud", "etcd")));
    }

    [Fact]
    public async Task Tokens_with_a_new_key_share_one_fetch_and_a_withdrawn_key_stops_working()
    {
        await StartAsync();
        string old = _issuer.Token("alice");
        _issuer.Keys = [.. _issuer.Keys, FakeIssuer.NewKey()];
        Task<ExternalIdentity>[] waiting = [.. Enumerable.Range(0, 50).Select(_ => _tokens.VerifyAsync(_issuer.Token("bob"), _stopping.Token))];
        await _clock.AdvanceUntilAsync(TimeSpan.FromMilliseconds(100), () => Logged("keys").Contains("2"));
        await ((Task)Task.WhenAll(waiting)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.Equal(("alice", "bob"), (await UserOfAsync(old), await UserOfAsync(_issuer.Token("bob"))));
        Assert.Equal(2, _issuer.Requests.Count(static request => request == "/keys"));

        Task guard = _tokens.GuardAsync(_tokens.Find(old)!, static () => { }, _stopping.Token);
        _issuer.Keys = _issuer.Keys[1..];
        _clock.Advance(TimeSpan.FromMinutes(5));
        await _clock.AdvanceUntilAsync(TimeSpan.FromMilliseconds(100), () => guard.IsCompleted);
        Assert.NotEqual("alice", await UserOfAsync(old));
    }

    [Theory]
    [InlineData("down", "503")]
    [InlineData("redirect", "302")]
    [InlineData("""{"issuer":"elsewhere","jwks_uri":"URL/keys"}""", "names the issuer 'elsewhere'")]
    [InlineData("""{"issuer":"URL","jwks_uri":"ftp://127.0.0.1/keys"}""", "no https jwks_uri")]
    [InlineData("""{"issuer":"URL","jwks_uri":"URL/keys","keys":[{"kty":"oct","k":"c2VjcmV0"}]}""", "expected a JSON Web Key Set")]
    public async Task A_restart_during_an_outage_keeps_the_last_good_keys(string response, string error)
    {
        await StartAsync();
        await UntilAsync(() => Directory.GetFiles(_folder.Path, "*.jwks").Length == 1);
        _issuer.Fault = http => response switch
        {
            "down" => FakeIssuer.Down(http),
            "redirect" => Results.Redirect("/keys").ExecuteAsync(http),
            _ => http.Response.WriteAsync(response.Replace("URL", _issuer.Url, StringComparison.Ordinal)),
        };
        await StartAsync();

        Assert.Contains(error, Assert.Single(Logged("error")), StringComparison.Ordinal);
        Assert.Equal(1, _failures.Value);
        Assert.Equal("alice", await UserOfAsync(_issuer.Token("alice")));
        Assert.Equal("IssuerUnavailable", await UserOfAsync(_issuer.Token("alice", key: FakeIssuer.NewKey())));
    }

    [Fact]
    public async Task An_invalid_file_changes_nothing_and_a_removed_rule_ends_access()
    {
        _issuer.List(new { issuer = _issuer.Url, audience = "etcd", keysFile = _folder.Write("keys", _issuer.KeySet), rules = FakeIssuer.RulesFor("alice") });
        await StartAsync();
        string token = _issuer.Token("alice");
        _issuer.List("typo");
        await _clock.AdvanceUntilAsync(TimeSpan.FromMilliseconds(100), () => _failures.Value > 0);
        Assert.Equal("alice", await UserOfAsync(token));

        _issuer.List();
        await _clock.AdvanceUntilAsync(TimeSpan.FromMilliseconds(100), () => _tokens.Find(token) is null);
        Assert.Equal("InvalidAuthToken", await UserOfAsync(token));
        Assert.Empty(_issuer.Requests);
    }

    [Theory]
    [InlineData("realm_access.roles", "{'realm_access':{'roles':['other','editor']}}", true)]
    [InlineData("resource_access.etcd.v2.roles", "{'resource_access':{'etcd':{},'etcd.v2':{'roles':['editor']}}}", true)]
    [InlineData("https://example.com/role", "{'https://example.com/role':'editor'}", true)]
    [InlineData("realm_access.roles", "{'realm_access.roles':'other','realm_access':{'roles':'editor'}}", false)]
    [InlineData("realm_access.roles", "{'realm_access':'editor','roles':'editor'}", false)]
    [InlineData("realm_access.roles", "{'realm_access':[{'roles':'editor'}]}", false)]
    public async Task A_rule_finds_a_claim_by_its_name_or_else_by_its_path(string name, string json, bool matches)
    {
        _issuer.List(new { issuer = _issuer.Url, audience = "etcd", rules = new[] { new { claims = new JsonObject { [name] = "editor" }, user = "alice" } } });
        await StartAsync();

        string token = _issuer.Token("alice", change: claims =>
        {
            foreach ((string claim, JsonNode? value) in JsonNode.Parse(json.Replace('\'', '"'))!.AsObject())
                claims[claim] = value!.DeepClone();
        });

        Assert.Equal(matches ? "alice" : "InvalidAuthToken", await UserOfAsync(token));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "CI")]
    public async Task The_members_token_names_the_issuer_and_goes_only_to_the_trusted_keys_url(bool isInline)
    {
        using TestCa authority = new(), stranger = new();
        TestCertificate files = authority.Issue("api", addresses: ["127.0.0.1"]);
        using var pem = X509Certificate2.CreateFromPemFile(files.File, files.Key);
        using X509Certificate2 certificate = X509CertificateLoader.LoadPkcs12(pem.Export(X509ContentType.Pkcs12), null);
        await using FakeIssuer api = await FakeIssuer.StartAsync(_clock, certificate);
        api.Keys = _issuer.Keys;
        string own = _issuer.Token("member");
        foreach (string file in (string[])[stranger.File, authority.File])
        {
            string caFile = isInline ? "base64:" + Convert.ToBase64String(await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken)) : file;
            Assert.Empty(api.Requests);
            _issuer.List(new { audience = "etcd", keysUrl = api.Url + "/keys", caFile, tokenFile = _folder.Write("token", own), rules = FakeIssuer.RulesFor("alice") });
            await StartAsync();
        }

        Assert.Equal("alice", await UserOfAsync(_issuer.Token("alice")));
        Assert.Equal([$"/keys Bearer {own}"], api.Requests);
        Assert.Empty(_issuer.Requests);

        // Without the file, a running member keeps the issuer, and another starts.
        var running = IssuerList.Read(_issuer.ListFile);
        File.Delete(_folder.File("token"));
        Assert.Equal(running.ToJson(), IssuerList.Read(_issuer.ListFile, running).ToJson());
        await StartAsync();
        Assert.Contains("is unreadable", Assert.Single(Logged("error")), StringComparison.Ordinal);
        Assert.Equal("IssuerUnavailable", await UserOfAsync(_issuer.Token("alice")));
        Assert.NotEqual("alice", await UserOfAsync(With("iss", "")));
    }

    [Theory]
    [InlineData("'issuer':'https://a.test','rules':[]", "audience")]
    [InlineData("'issuer':'https://a.test','audience':'e','rules':null", "rules")]
    [InlineData("'issuer':'https://a.test','audience':'e','rules':[{'user':'u','claims':{}}]", "at least one claim")]
    [InlineData("'issuer':'https://a.test','audience':'e','rules':[{'user':'u','claims':{'a':'1','a':'2'}}]", "Duplicate")]
    [InlineData("'issuer':'https://a.test','audience':'e','rules':[{'user':'u','claims':{'a':true}}]", "quote booleans")]
    [InlineData("'issuer':'https://a.test','audience':'e','rules':[{'user':'u','claims':{'a':'1'},'group':'g'}]", "'group'")]
    [InlineData("'issuer':'https://a.test','audience':'e','rules':[],'tokenFile':'t'", "tokenFile needs keysUrl")]
    [InlineData("'issuer':'http://a.test','audience':'e','rules':[]", "https URL")]
    [InlineData("'keysFile':'k','audience':'e','rules':[]", "needs an issuer")]
    public void An_unsafe_or_misspelled_entry_fails_the_start(string entry, string error) => Assert.Contains(
        error,
        Assert.Throws<FlagException>(() => ServerFlags.Parse([$"--auth-issuers={{'issuers':[{{{entry}}}]}}".Replace('\'', '"')], new Dictionary<string, string>())).Message,
        StringComparison.OrdinalIgnoreCase);

    [Fact]
    public async Task The_cache_stays_within_its_budget()
    {
        await StartAsync();
        string[] tokens = [.. Enumerable.Range(0, 100).Select(_ => _issuer.Token("alice"))];
        foreach (string token in tokens)
            Assert.Equal("alice", await UserOfAsync(token));

        Assert.InRange(tokens.Where(token => _tokens.Find(token) is not null).Sum(static token => 2 * token.Length), 1, 20_000);
    }

    private string With(string claim, JsonNode value) => _issuer.Token("alice", change: claims => claims[claim] = value);

    private IEnumerable<string> Logged(string field) => _log.Collector.GetSnapshot().Select(record => record.GetStructuredStateValue(field)).OfType<string>();

    /// <summary>Starts as a member does, and waits for the result of the first fetch.</summary>
    private async Task StartAsync()
    {
        _log.Collector.Clear();
        var dependencies = new IssuerDependencies(new DirectoryFiles(OsFileSystem.Instance, _folder.Path, syncs: false), _failures, new StripedCounter(), _clock, _log, _stopping.Token);
        _tokens = new ExternalTokens(_issuer.ListFile, IssuerList.Read(_issuer.ListFile), cacheBytes: 20_000, dependencies);
        _running.Add(_tokens.RunAsync());
        await UntilAsync(() => Logged("issuer").Any());
    }

    /// <summary>The user, or the error.</summary>
    private async Task<string> UserOfAsync(string token)
    {
        Task<ExternalIdentity> verified = _tokens.VerifyAsync(token, _stopping.Token);
        await _clock.AdvanceUntilAsync(TimeSpan.FromMilliseconds(100), () => verified.IsCompleted);
        return verified.Exception?.InnerException is EtcdErrorException refusal ? $"{refusal.Error.Id}" : (await verified).User;
    }
}
