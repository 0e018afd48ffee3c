using System.Text.Json.Nodes;

namespace Etcd.CommandLine.Tests.Top;

/// <summary>Goal: <c>top --once</c> tells what fills the store, and what was written last. Method: a member in this process.</summary>
public sealed class TopCommandTests : IAsyncLifetime
{
    private CtlTestMember _member = null!;

    public async ValueTask InitializeAsync() => _member = await CtlTestMember.StartAsync();

    public ValueTask DisposeAsync() => _member.DisposeAsync();

    [Fact]
    public async Task Small_store_is_reported_exactly()
    {
        await _member.AskAsync("put", "config/big", new string('x', 5000));
        await _member.AskAsync("put", "config/small", "1");
        foreach (int i in Enumerable.Range(0, 8))
            await _member.AskAsync("put", "jobs/leader", $"{i}");

        string[] shown = (await _member.AskAsync("top", "--once")).Split("\ncallers of 1 member\n\n");
        Assert.Matches(@"^ +CALLS/S +WRITTEN/S .* CALLER\n.*  127\.0\.0\.1\n$", shown[1]);
        Assert.Equal(
            """
            3 keys, 5.0 kB, at revision 11

                 SIZE  SHARE         KEYS  PREFIX
               5.0 kB   100%            1  config/big
                 25 B     0%            2  (all others)

            10 writes, 5.1 kB, in the last 1000 revisions

                 SIZE  SHARE       WRITES  PREFIX
                 96 B    80%            8  jobs/leader
               5.0 kB    10%            1  config/big
                 13 B    10%            1  config/small

            """.ReplaceLineEndings("\n"),
            shown[0]);
    }

    [Fact]
    public async Task Values_that_are_not_read_are_estimated_from_those_around_them()
    {
        string input = string.Concat(Enumerable.Range(0, 100).Select(i => $"put big/{i:000} {new string('x', 900)}\n"));
        await _member.RunAsync(["txn"], $"\n{input}\n\n");
        foreach (string part in new[] { "a", "b", "c", "d" })
            await _member.RunAsync(["txn"], $"\n{string.Concat(Enumerable.Range(0, 100).Select(i => $"put small/{part}{i:000} {new string('x', 90)}\n"))}\n\n");

        JsonNode store = JsonNode.Parse(await _member.AskAsync("top", "--once", "-w", "json"))!["store"]!;
        Assert.False(store["exact"]!.GetValue<bool>());
        Assert.Equal(500, store["keys"]!.GetValue<long>());
        Assert.InRange(store["bytes"]!.GetValue<long>(), 130_000, 145_000);
        Assert.Equal(["big/", "small/"], store["prefixes"]!.AsArray().Select(p => System.Text.Encoding.UTF8.GetString(Convert.FromBase64String(p!["prefix"]!.GetValue<string>()))));
    }

    [Fact]
    public async Task A_caller_is_counted_once_however_often_its_member_is_named()
    {
        await _member.AskAsync("lease", "grant", "3600");

        JsonNode top = JsonNode.Parse(await _member.AskAsync("top", "--once", "-w", "json", "--endpoints", $"http://{_member.Endpoint}"))!;

        JsonNode caller = Assert.Single(top["callers"]!.AsArray())!;
        Assert.Equal(("127.0.0.1", 1), ((string?)caller["address"], (int?)caller["leases"]));
    }

    [Fact]
    public async Task Writes_since_the_last_compaction_are_reported()
    {
        foreach (int i in Enumerable.Range(0, 8))
            await _member.AskAsync("put", $"k{i}", "1");

        await _member.AskAsync("compaction", "5");
        string shown = await _member.AskAsync("top", "--once", "--history=100");
        Assert.Contains("4 writes, 12 B, in the last 100 revisions", shown, StringComparison.Ordinal);
        Assert.Contains("0 keys, 0 B, at revision 9\n\n0 writes, 0 B, in the last 3 revisions\n", await _member.AskAsync("top", "--once", "--history=3", "nothing/"), StringComparison.Ordinal);
    }
}
