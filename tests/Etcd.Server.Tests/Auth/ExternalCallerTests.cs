using System.Text.Json.Nodes;
using Etcd.Protocol.Errors;
using Etcd.Protocol.V3Electionpb;
using Etcd.Server.Primitives;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Core;
using static Etcd.Server.Tests.Auth.AuthHost;
using static Etcd.Server.Tests.Auth.RevokedStreamTests;
using WatchCall = Grpc.Core.AsyncDuplexStreamingCall<Etcd.Protocol.Etcdserverpb.WatchRequest, Etcd.Protocol.Etcdserverpb.WatchResponse>;

namespace Etcd.Server.Tests.Auth;

/// <summary>Calls and streams with external tokens, on a whole member.</summary>
public sealed class ExternalCallerTests : IAsyncLifetime
{
    private readonly StoppedWallClock _clock = new();
    private FakeIssuer _issuer = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _issuer = await FakeIssuer.StartAsync(_clock);

    public ValueTask DisposeAsync() => _issuer.DisposeAsync();

    [Fact]
    public async Task A_token_is_its_users_password_without_a_log_entry_and_the_audit_log_names_its_subject()
    {
        using var folder = new TempFolder();
        await using (AuthHost host = await StartAsync(o => _issuer.Configure(o) with { AuditLog = folder.File("audit.log") }, _clock))
        {
            await _issuer.UntilKnownAsync(host.Host.Member);
            string token = _issuer.Token("alice");
            LogIndex before = host.Host.Member.Committed;
            Assert.Equal(TokenUserChoice.With("alice", token), await host.TokenAsync("alice", token));
            Assert.Equal(before, host.Host.Member.Committed);
            await FailsAsync(EtcdErrors.AuthFailed, host.TokenAsync("root", token));
            await host.Kv.PutAsync(Put("app/k"), [new("authorization", "Bearer " + token)], cancellationToken: Cancel);
            Assert.Equal(["app"], (await host.Auth.UserGetAsync(new(), As("alice"), cancellationToken: Cancel)).Roles);

            _clock.Advance(3600);
            await FailsAsync(EtcdErrors.AuthFailed, host.TokenAsync("alice", token));
        }

        string person = $"{_issuer.Url} id:alice alice@example.test";
        Assert.Equal(
            [$"Authenticate ok alice {person}", $"Authenticate denied root {person}", $"Put ok alice {person}", "Authenticate denied alice"],
            File.ReadLines(folder.File("audit.log")).TakeLast(4).Select(static line => JsonNode.Parse(line)!)
                .Select(static r => $"{r["operation"]} {r["result"]} {r["user"]} {r["issuer"]} {r["subject"]} {r["name"]}".TrimEnd()));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_audit_log_has_the_rules_of_the_start_and_of_each_change()
    {
        using var folder = new TempFolder();
        await using (AuthHost host = await StartAsync(o => _issuer.Configure(o) with { AuditLog = folder.File("audit.log") }, _clock))
        {
            _issuer.Map("bob");
            await UntilAsync(() => host.Host.Api.Auth.Issuers!.List.Issuers[0].Rules.Length == 1);
        }

        Assert.Equal(
            ["alice bob root", "bob"],
            File.ReadLines(folder.File("audit.log")).Select(static line => JsonNode.Parse(line)!["auth_issuers"]).OfType<JsonNode>()
                .Select(static list => string.Join(' ', list["issuers"]![0]!["rules"]!.AsArray().Select(static rule => rule!["user"]))));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "CI")]
    public async Task Streams_outlast_other_changes_and_end_with_their_token_or_rule(bool expires)
    {
        await using AuthHost host = await StartAsync(_issuer.Configure, _clock);
        await _issuer.UntilKnownAsync(host.Host.Member);
        (Metadata root, Metadata alice) = (As("root"), As("alice", seconds: expires ? 1 : 3600));
        using WatchCall lost = await WatchAsync(host, alice, "app/k"), kept = await WatchAsync(host, root, "app/k");
        Assert.Equal(1, host.Host.Member.Admission.CallerOf("alice", isUser: true).Watchers);
        await host.Auth.UserDeleteAsync(new() { Name = "bob" }, root, cancellationToken: Cancel);
        await host.Kv.PutAsync(Put("app/k", "first"), alice, cancellationToken: Cancel);
        Assert.Equal(("first", "first"), (await NextAsync(lost), await NextAsync(kept)));
        using AsyncServerStreamingCall<LeaderResponse> observer =
            new Election.ElectionClient(host.Invoker).Observe(new() { Name = ByteString.CopyFromUtf8("app") }, alice, DateTime.UtcNow + Patience, Cancel);
        Assert.True(await observer.ResponseStream.MoveNext(Cancel));

        if (expires)
            _clock.Advance(1);
        else
            _issuer.Map("root");

        Assert.Equal("Unavailable", await NextAsync(lost));
        Assert.Matches("sign in again", (await Assert.ThrowsAsync<RpcException>(() => observer.ResponseStream.MoveNext(Cancel))).Status.Detail);
        await FailsAsync(EtcdErrors.InvalidAuthToken, host.Kv.RangeAsync(Get("app/k"), alice, cancellationToken: Cancel).ResponseAsync);
        await host.Kv.PutAsync(Put("app/k", "later"), root, cancellationToken: Cancel);
        Assert.Equal("later", await NextAsync(kept));
    }

    [Fact]
    public async Task A_token_signs_in_as_each_matching_user_and_a_stream_ends_with_the_rule_of_its_own()
    {
        using var folder = new TempFolder();
        MapAnnTo("root", "alice");
        await using (AuthHost host = await StartAsync(o => _issuer.Configure(o) with { AuditLog = folder.File("audit.log") }, _clock))
        {
            await _issuer.UntilKnownAsync(host.Host.Member);
            string token = _issuer.Token("ann");
            Assert.Equal(TokenUserChoice.With("root", token), await host.TokenAsync("root", token));
            await FailsAsync(EtcdErrors.AuthFailed, host.TokenAsync("bob", token));
            Metadata root = [new("token", token)], alice = [new("token", await host.TokenAsync("alice", token))];
            await FailsAsync(EtcdErrors.PermissionDenied, host.Kv.PutAsync(Put("other"), alice, cancellationToken: Cancel).ResponseAsync);
            using WatchCall lost = await WatchAsync(host, alice, "app/k"), kept = await WatchAsync(host, root, "app/k");

            MapAnnTo("root");

            Assert.Equal("Unavailable", await NextAsync(lost));
            await FailsAsync(EtcdErrors.InvalidAuthToken, host.Kv.RangeAsync(Get("app/k"), alice, cancellationToken: Cancel).ResponseAsync);
            await host.Kv.PutAsync(Put("app/k", "later"), root, cancellationToken: Cancel);
            Assert.Equal("later", await NextAsync(kept));
        }

        Assert.Equal(
            ["Authenticate ok root", "Authenticate denied bob", "Authenticate ok alice", "Put denied alice", "Watch denied alice", "Put ok root"],
            File.ReadLines(folder.File("audit.log")).Select(static line => JsonNode.Parse(line)!).Where(static r => (string?)r["subject"] == "id:ann")
                .Select(static r => $"{r["operation"]} {r["result"]} {r["user"]}"));

        void MapAnnTo(params string[] users) => _issuer.List(
            new { issuer = _issuer.Url, audience = "etcd", rules = users.Select(static user => new { claims = new { sub = "id:ann" }, user }) },
            new { issuer = _issuer.Url, audience = "etcd", rules = FakeIssuer.RulesFor("root") });
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_member_without_keys_is_ready_and_sends_the_issuers_clients_elsewhere()
    {
        _issuer.Fault = FakeIssuer.Silent;
        await using AuthHost host = await StartAsync(_issuer.Configure, _clock);
        await host.Host.Member.Serving.WaitAsync(Patience, Cancel);
        Assert.StartsWith("ok", await host.Http.GetStringAsync(new Uri("/readyz", UriKind.Relative), Cancel), StringComparison.Ordinal);

        using WatchCall watch = await WatchAsync(host, As("alice"));
        await watch.RequestStream.WriteAsync(new() { CreateRequest = new() }, Cancel);
        await FailsAsync(EtcdErrors.IssuerUnavailable, host.Kv.PutAsync(Put("app/k"), As("alice"), cancellationToken: Cancel).ResponseAsync);
        Assert.Equal("Unavailable", await NextAsync(watch));
    }

    private Metadata As(string user, int seconds = 3600) => [new("token", _issuer.Token(user, seconds))];
}
