using System.Text.Json;
using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: diagnose follows managed users through revocations and a rotation, also beside etcd, and its advice works. Method: processes.</summary>
[Collection(ClusterQueues.Main)]
public sealed class UserFindingTests
{
    [Fact]
    public async Task The_advice_returns_to_the_declaration()
    {
        await using var cluster = new DiagnosedCluster(1) { Credentials = ["--user=root:toor"], Input = "old\nold\n" };
        Declare(cluster[0], "old");
        await cluster.StartAsync();
        string[][] changes =
        [
            ["user delete orders", "role delete managed:orders"],
            ["user delete orders", "user add orders:other", "role grant-permission managed:orders read --prefix orders/"],
            ["role grant-permission managed:orders read k", "role grant-permission managed:orders write a b", "role grant-permission managed:orders read --prefix ''"],
            ["role add managed:gone", "user add gone:pw"],
        ];
        foreach (string[] commands in changes)
        {
            await cluster.FollowAsync([.. commands.Select(static command => "etcdctl " + command)]);
            await cluster.FollowAsync((await cluster.UntilAsync("managed-user-differs")).Commands("managed-user-differs"));
            await cluster.UntilHealthyAsync();
        }

        cluster.Credentials = ["--user=orders:old"];
        await cluster.FollowAsync("etcdctl put orders/k v", "etcdctl get -- '-a $b/k'");
    }

    [Fact]
    public async Task Issuer_problems_have_their_cause_and_the_advice_gives_a_token_user_no_password()
    {
        await using FakeIssuer issuer = await FakeIssuer.StartAsync();
        issuer.Map("orders");
        await using var cluster = new DiagnosedCluster(1, $"--auth-issuers={issuer.ListFile}", "--managed-token-users=orders") { Credentials = ["--user=root:toor"] };
        cluster[0].Variables["ETCD_INITIAL_ROOT_PASSWORD"] = "toor";
        cluster[0].Variables["ETCD_MANAGED_USERS"] = "orders:read:orders/";
        await cluster.StartAsync();

        await cluster.FollowAsync("etcdctl user delete orders");
        Report deleted = await cluster.UntilAsync("managed-user-differs", "token-issuer");
        Assert.Contains("'orders', which does not exist", deleted.Summary("token-issuer"), StringComparison.Ordinal);
        Assert.Equal("etcdctl user add orders --no-password", deleted.Commands("managed-user-differs")[0]);

        await cluster.FollowAsync("etcdctl user add orders:pw", "etcdctl user grant-role orders managed:orders");
        await cluster.FollowAsync((await cluster.UntilAsync("managed-user-differs")).Commands("managed-user-differs"));
        await cluster.UntilHealthyAsync();

        issuer.List("typo");
        await UntilCauseAsync("the previous rules still apply");
        issuer.List(new { issuer = issuer.Url, audience = "etcd", keysUrl = issuer.Url + "/down", rules = FakeIssuer.RulesFor("orders") });
        await UntilCauseAsync("cannot be fetched");

        Task<Report> UntilCauseAsync(string cause) =>
            cluster.UntilAsync(cause, report => report.Codes is ["token-issuer"] && report.Summary("token-issuer").Contains(cause, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Members_with_different_token_rules_are_reported_and_revoking_the_role_stops_a_token_at_all_of_them()
    {
        await using FakeIssuer issuer = await FakeIssuer.StartAsync();
        issuer.Map("orders");
        await using var cluster = new DiagnosedCluster(3, "--managed-token-users=orders") { Credentials = ["--user=root:toor"] };
        foreach (DiagnosedMember member in cluster.Members)
            (member.Variables["ETCD_INITIAL_ROOT_PASSWORD"], member.Variables["ETCD_MANAGED_USERS"]) = ("toor", "orders:read:orders/");
        cluster[0].Variables["ETCD_AUTH_ISSUERS"] = cluster[2].Variables["ETCD_AUTH_ISSUERS"] = issuer.ListFile;
        await cluster.LaunchAsync();

        Assert.Matches("remains: [0-9a-f]{16} on .*; [0-9a-f]{16} on ", (await cluster.UntilAsync("token-rules-differ")).Summary("token-rules-differ"));
        await using var leaked = new EtcdClient($"Endpoints={cluster[0].Url};Token={issuer.Token("orders")}");
        await leaked.Kv.GetAsync("orders/k", null, TestContext.Current.CancellationToken);
        await cluster.FollowAsync("etcdctl user revoke-role orders managed:orders");
        await Assert.ThrowsAsync<EtcdAuthException>(async () => await leaked.Kv.GetAsync("orders/k", null, TestContext.Current.CancellationToken));
        await cluster.FollowAsync("etcdctl user grant-role orders managed:orders");

        // The same rules, from another source.
        cluster[1].Variables["ETCD_AUTH_ISSUERS"] = JsonSerializer.Serialize(
            new { issuers = new[] { new { issuer = issuer.Url, audience = "etcd", keysUrl = issuer.Url + "/keys", rules = FakeIssuer.RulesFor("orders") } } });
        await cluster[1].LaunchAsync();
        await cluster.UntilHealthyAsync();
    }

    [Fact]
    [Needs("etcd")]
    public async Task A_rotation_is_reported_and_leaves_etcd_with_the_same_users()
    {
        await using var cluster = new DiagnosedCluster(3) { Credentials = ["--user=root:toor"] };
        cluster[2].Program = ServerProgram.Real;
        foreach (DiagnosedMember member in cluster.Members.Take(2))
        {
            member.Flags = [.. member.Flags, "--claimed-version=3.5"];
            Declare(member, "old");
        }

        await cluster.LaunchAsync();

        // Only its metrics identify etcd, and a survey may miss them.
        Report mixed = await cluster.UntilAsync("the old etcd", static report =>
            report.Codes is ["mixed-versions"] && report.Summary("mixed-versions").Contains("can diverge", StringComparison.Ordinal));
        Assert.Matches(@"while etcd older than 3\.5\.30 runs on [^,]+$", mixed.Summary("mixed-versions"));

        await DeployAsync(0, previous: "old");
        await AuthScenario.OkAsync(cluster[1].Url, "--user orders:new put orders/k v");
        Assert.EndsWith("since it started.", await OverlapAsync(), StringComparison.Ordinal);
        await AuthScenario.OkAsync(cluster[2].Url, "--user orders:old put orders/k v");
        Assert.Contains("was last used at", await OverlapAsync(), StringComparison.Ordinal);

        // The older declaration must not become advice.
        await cluster[0].DisposeAsync();
        await cluster.UntilAsync("declarations-differ", "member-down", "mixed-versions", "no-failure-tolerance", "password-overlap");

        await DeployAsync(0, previous: "");
        await DeployAsync(1, previous: "");
        await cluster.UntilAsync("mixed-versions");
        HashSet<string> states = [];
        foreach (string url in cluster.Members.Select(static member => member.Url))
        {
            await AuthScenario.OkAsync(url, "--user orders:new put orders/k v");
            await AuthScenario.FailsAsync(url, "--user orders:old put orders/k v");
            states.Add(await AuthScenario.OkAsync(url, "--user root:toor role get managed@records") + await AuthScenario.OkAsync(url, "--user root:toor auth status"));
        }

        Assert.Single(states);

        async Task<string> OverlapAsync() => (await cluster.UntilAsync("declarations-differ", "mixed-versions", "password-overlap")).Summary("password-overlap");

        async Task DeployAsync(int member, string previous)
        {
            Declare(cluster[member], "new", previous);
            await cluster[member].LaunchAsync();
            await cluster[member].Process.WaitForLineAsync("serving client traffic", TestContext.Current.CancellationToken);
        }
    }

    private static void Declare(DiagnosedMember member, string password, string previous = "")
    {
        member.Variables["ETCD_INITIAL_ROOT_PASSWORD"] = "toor";
        member.Variables["ETCD_MANAGED_USERS"] = "orders:readwrite:orders/,orders:read:-a%20$b/";
        member.Variables["ETCD_MANAGED_PASSWORD_ORDERS"] = password;
        member.Variables["ETCD_MANAGED_PREVIOUS_PASSWORD_ORDERS"] = previous;
    }
}
