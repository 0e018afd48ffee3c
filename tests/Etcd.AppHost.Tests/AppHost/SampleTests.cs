using System.Globalization;
using System.Net;
using System.Text.Json;
using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>Goal: the samples run beside the cluster that the AppHost starts, and do what the README says.</summary>
[CollectionDefinition(nameof(SampleTests), DisableParallelization = true)] // The shop's load saturates two cores.
[Collection(nameof(SampleTests))]
public sealed class SampleTests
{
    private const string Up = "Sample shop: ";

    public SampleTests() => Assert.SkipWhen(OperatingSystem.IsWindows(), "Signals are sent with kill.");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Category", "CI")]
    public async Task Shop_reloads_its_settings_and_survives_the_loss_of_the_leader()
    {
        int port = FreePorts.TakeRow(6);
        await using var run = AppHostRun.StartWithSamples(AppHostRun.NewCluster(), port);
        using HttpClient shop = await ShopAsync(run);
        Assert.Contains("page.js", await shop.GetStringAsync("/", Cancel), StringComparison.Ordinal);

        // A setting changes from outside, and from the page.
        await using var client = new EtcdClient($"http://localhost:{port}");
        await client.Kv.PutAsync("config/common/Shop/Color", "darkorange", null, Cancel);
        await StateAsync(shop, s => s.GetProperty("settings").GetProperty("color").GetString() == "darkorange");
        Assert.Equal(HttpStatusCode.NoContent, (await shop.PutAsJsonAsync("/settings/Price", "30", Cancel)).StatusCode);
        Assert.Equal(HttpStatusCode.BadRequest, (await shop.PutAsJsonAsync("/settings/Price", "cheap", Cancel)).StatusCode);
        Assert.Equal(HttpStatusCode.NotFound, (await shop.PutAsJsonAsync("/settings/Other", "30", Cancel)).StatusCode);
        await StateAsync(shop, s => s.GetProperty("orders").GetProperty("price").GetDecimal() == 30 && Leader(s) is not null);

        // The page kills the leader, and orders go on after an election. The killed member is back so soon that it may win.
        ulong term = await TermAsync(client, above: 0);
        Assert.Equal(HttpStatusCode.NoContent, (await shop.DeleteAsync("/leader", Cancel)).StatusCode);
        await TermAsync(client, above: term);
        JsonElement elected = await StateAsync(shop, s => Leader(s) is not null);
        await StateAsync(shop, s => Placed(s) > Placed(elected) + 10);
        AssertNoneLostOrDoubled(await StateAsync(shop, AllServe));

        // Two members are a cluster. With one of three a start waits, and what is typed next ends that.
        static bool IsUp(string l) => l.StartsWith("shop ", StringComparison.Ordinal) && l.EndsWith("  running", StringComparison.Ordinal);
        await run.TypeAsync("stop etcd-1");
        await run.TypeAsync("restart shop");
        await run.LineAsync(IsUp);
        await run.TypeAsync("stop etcd-2");
        await run.TypeAsync("restart shop");
        await run.TypeAsync("start etcd-1");
        await run.LineAsync(IsUp, times: 2);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_shop_loses_no_order_while_any_one_member_is_paused()
    {
        int port = FreePorts.TakeRow(6);
        await using var run = AppHostRun.StartWithSamples(AppHostRun.NewCluster(), port);
        using HttpClient shop = await ShopAsync(run);
        (await shop.PutAsync("/load", null, Cancel)).EnsureSuccessStatusCode();
        await StateAsync(shop, s => Placed(s) > 100);

        foreach (string role in (string[])["follows", "leads"])
        {
            string name = MemberThat(role, await StateAsync(shop, s => AllServe(s) && Leader(s) is not null))!;
            (string, int) member = (name, port + (2 * (name[^1] - '0')));
            int process = run.ProcessId("Etcd.Server", $"--name\0{name}\0");
            Signals.Send(process, Signal.Stop);
            try
            {
                await run.MemberAsync(member, "not responding");
                long placed = Placed(await StateAsync(shop, s => MemberThat("gone", s) == name));
                await StateAsync(shop, s => s.GetProperty("shipped").GetInt64() > placed + 500);
            }
            finally
            {
                Signals.Send(process, Signal.Continue);
            }

            await run.MemberAsync(member, "healthy|leader");
        }

        // By now the members have run the requests that they held while paused.
        await using var client = new EtcdClient($"http://localhost:{port}");
        long shipped = await ShippedAsync(client, moreThan: Placed(await StateAsync(shop, AllServe)));
        AssertNoneLostOrDoubled(await StateAsync(shop, s => Placed(s) > shipped));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_frozen_leader_is_replaced_and_resumes_even_without_the_shop()
    {
        int port = FreePorts.TakeRow(6);
        await using var run = AppHostRun.StartWithSamples(AppHostRun.NewCluster(), port);
        using HttpClient shop = await ShopAsync(run);
        await StateAsync(shop, s => AllServe(s) && Leader(s) is not null && Placed(s) > 0);

        Assert.Equal(HttpStatusCode.NoContent, (await shop.PutAsync("/leader/frozen", null, Cancel)).StatusCode);
        JsonElement replaced = await StateAsync(shop, s => MemberThat("frozen", s) is not null && Leader(s) is not null);
        Assert.Equal(HttpStatusCode.Conflict, (await shop.PutAsync("/leader/frozen", null, Cancel)).StatusCode);
        AssertNoneLostOrDoubled(await StateAsync(shop, s => AllServe(s) && Placed(s) > Placed(replaced)));

        Assert.Equal(HttpStatusCode.NoContent, (await shop.PutAsync("/leader/frozen", null, Cancel)).StatusCode);
        string name = MemberThat("frozen", await StateAsync(shop, s => MemberThat("frozen", s) is not null))!;
        await run.TypeAsync("stop shop");
        await using var client = new EtcdClient($"http://localhost:{port + (2 * (name[^1] - '0'))}");
        await client.Kv.GetAsync("shipped", new() { Timeout = Patience }, Cancel);
    }

    /// <param name="dies">Whether an owner is killed, so that it cannot hand its partitions over; else it is stopped.</param>
    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_schedulers_share_the_shipping_and_one_takes_over_when_the_other_has_gone(bool dies)
    {
        int port = FreePorts.TakeRow(2);
        await using var run = AppHostRun.StartWithSamples(AppHostRun.NewCluster(), port, "--members", "1");
        await run.LineAsync(l => l.StartsWith("'help' lists", StringComparison.Ordinal));
        await using var client = new EtcdClient($"http://localhost:{port}");
        long shipped = await ShippedAsync(client, moreThan: 0);
        await OwnsAsync("scheduler-0", 4);
        await OwnsAsync("scheduler-1", 4);

        if (dies)
            Signals.Send(run.ProcessId("Scheduler", "\0InstanceName=scheduler-0\0"), Signal.Kill);
        else
            await run.TypeAsync("stop scheduler-0");

        await OwnsAsync("scheduler-1", 8);
        await ShippedAsync(client, moreThan: shipped + 10);
        await client.Kv.DeleteAsync("reports/sales", null, Cancel);
        Assert.True(await client.TriggerScheduleAsync("Scheduler/sales-report", Cancel));
        await UntilAsync(async () => await client.Kv.GetAsync("reports/sales", null, Cancel) is not null);

        Task OwnsAsync(string instance, int count) => UntilAsync(
            async () => (await client.GetPartitionGroupAsync("Scheduler/shipping", Cancel))?.Partitions.Count(p => p.Owner == instance) == count,
            $"{instance} to own {count} partitions");
    }

    /// <summary>Waits until more orders than that are shipped. At any time, each order is either shipped or in the outbox.</summary>
    private static async Task<long> ShippedAsync(EtcdClient client, long moreThan)
    {
        long count = 0;
        await UntilAsync(async () =>
        {
            var shipped = EtcdOp.Get(EtcdRange.Prefix("shipped/"));
            var outbox = EtcdOp.Get(EtcdRange.Prefix("outbox/"), new() { CountOnly = true });
            var orders = EtcdOp.Get(EtcdRange.Prefix("orders/"), new() { CountOnly = true });
            EtcdTxnResult now = await client.Kv.CommitAsync(new EtcdTxn().Then(shipped, outbox, orders), cancellationToken: Cancel);
            count = now.ResultOf(shipped).Items.Sum(counter => long.Parse(counter.Value.ToString(), CultureInfo.InvariantCulture));
            Assert.Equal(now.ResultOf(orders).Count, count + now.ResultOf(outbox).Count);
            return count > moreThan;
        }, $"more than {moreThan} shipped orders");
        return count;
    }

    /// <summary>Waits until a write succeeds in a term above this one.</summary>
    private static async Task<ulong> TermAsync(EtcdClient client, ulong above)
    {
        ulong term = 0;
        await UntilAsync(async () =>
        {
            try
            {
                term = (await client.Kv.PutAsync("term", "", null, Cancel)).Header.RaftTerm;
            }
            catch (EtcdException)
            {
                // No leader, or the client's member is the killed one.
            }

            return term > above;
        }, $"a term above {above}");
        return term;
    }

    private static async Task<HttpClient> ShopAsync(AppHostRun run) =>
        new() { BaseAddress = new Uri((await run.LineAsync(l => l.StartsWith(Up, StringComparison.Ordinal)))[Up.Length..]) };

    private static void AssertNoneLostOrDoubled(JsonElement state)
    {
        JsonElement orders = state.GetProperty("orders");
        Assert.Equal((0, 0), (orders.GetProperty("lost").GetInt32(), orders.GetProperty("doubled").GetInt32()));
    }

    private static bool AllServe(JsonElement state) =>
        state.GetProperty("members").EnumerateArray().All(m => m.GetProperty("role").GetString() is "leads" or "follows");

    private static string? Leader(JsonElement state) => MemberThat("leads", state);

    private static string? MemberThat(string role, JsonElement state) => state.GetProperty("members").EnumerateArray()
        .Where(m => m.GetProperty("role").GetString() == role).Select(m => m.GetProperty("name").GetString()).FirstOrDefault();

    private static long Placed(JsonElement state) => state.GetProperty("orders").GetProperty("placed").GetInt64();

    /// <summary>Reads what the page is told, until it is as wanted.</summary>
    private static async Task<JsonElement> StateAsync(HttpClient shop, Func<JsonElement, bool> isIt)
    {
        const string Data = "data: ";
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        limit.CancelAfter(Patience);
        using var states = new StreamReader(await shop.GetStreamAsync("/live", limit.Token));
        JsonElement state = default;
        try
        {
            while (await states.ReadLineAsync(limit.Token) is { } line)
            {
                if (line.StartsWith(Data, StringComparison.Ordinal) && isIt(state = JsonSerializer.Deserialize<JsonElement>(line[Data.Length..])))
                    return state;
            }
        }
        catch (OperationCanceledException) when (!Cancel.IsCancellationRequested)
        {
            Assert.Fail($"The page's last state is not the awaited one: {state}");
        }

        throw new EndOfStreamException("The shop has ended.");
    }
}
