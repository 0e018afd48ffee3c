using Etcd.Bench.Load;

namespace Etcd.Bench.AppHost;

/// <summary>Follows README: starts the AppHost, generates load 10 s after the first order, and kills the leader 10 s later.</summary>
internal sealed class TourRun(Checkout checkout, int members) : IAppHostRun
{
    private const string ShopLine = "Sample shop: ";
    private const string Cluster = "bench-apphost";
    private const double StepSeconds = 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    public async Task PrepareAsync(CancellationToken stop)
    {
        if (!checkout.IsFresh)
        {
            await ProcessFamily.RunAsync(checkout.Root, ["dotnet", "build", "AppHost"], stop);
            return;
        }

        using ProcessFamily app = Start();
        string address = await app.ReadAsync(ShopLine, stop);
        checkout.Record("Fresh clone to the printed addresses, s", app.Seconds);
        await TourAsync(app, address, "First run: ", stop);
    }

    public async Task MeasureAsync(CancellationToken stop)
    {
        using ProcessFamily app = Start();
        await TourAsync(app, await app.ReadAsync(ShopLine, stop), "Built checkout: ", stop);
    }

    private ProcessFamily Start() =>
        new(checkout.Root, ["dotnet", "run", "--project", "AppHost", "--", "--cluster", Cluster, "--fresh", "--members", $"{members}"]);

    private async Task TourAsync(ProcessFamily app, string address, string prefix, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(Timeout);
        try
        {
            await using ShopPage shop = await ShopPage.OpenAsync(address, limit.Token);
            await LoadAsync(app, shop, Record);
            await KillLeaderAsync(app, shop, Record);
            double[] memory = app.Memory();
            Record("memory (PSS), MB", memory.Sum());
            Record("processes", memory.Length);
            Record("shutdown under load, s", await app.TerminateAsync(stop));
            Directory.Delete(Path.Combine(checkout.Root, "AppHost", ".data", Cluster), recursive: true);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw new LoadFailedException($"the tour of {checkout.Name} did not end in {Timeout.TotalMinutes} minutes");
        }

        void Record(string row, double value) => checkout.Record(prefix + row, value);
    }

    private static async Task LoadAsync(ProcessFamily app, ShopPage shop, Action<string, double> record)
    {
        await shop.UntilAsync(static s => s.Orders.Placed > 0);
        double first = app.Seconds;
        record("to the first order, s", first);
        PrintCpu("CPU seconds until then", app.CpuSeconds(), [], 1);

        long before = (await shop.UntilAsync(_ => app.Seconds > first + StepSeconds)).Orders.Placed;
        (double start, Dictionary<string, double> cpu) = (app.Seconds, app.CpuSeconds());
        await shop.PressAsync(HttpMethod.Put, "/load");
        long placed = (await shop.UntilAsync(_ => app.Seconds > start + StepSeconds)).Orders.Placed - before;
        record("orders/s in the first 10 s, of 200 offered", placed / (app.Seconds - start));
        PrintCpu("CPU ms per order", app.CpuSeconds(), cpu, 1000.0 / placed);
    }

    private static async Task KillLeaderAsync(ProcessFamily app, ShopPage shop, Action<string, double> record)
    {
        long before = (await shop.UntilAsync(static s => s.AllServe)).Orders.Placed;
        double kill = app.Seconds, slowest = 0;
        await shop.PressAsync(HttpMethod.Delete, "/leader");
        double? gone = null, back = null, perSecond = null;
        ShopPage.State last = await shop.UntilAsync(state =>
        {
            double since = app.Seconds - kill;
            // The page may skip a state, so look at all moments since the kill.
            slowest = Math.Max(slowest, state.Moments.TakeLast(1 + (int)(2 * since)).Max(static m => m.Longest));
            gone ??= state.AllServe ? null : since;
            back ??= gone is not null && state.AllServe ? since : null;
            perSecond ??= since > 2 * StepSeconds ? (state.Orders.Placed - before) / since : null;
            // The member's return can delay orders too.
            return perSecond is not null && since > back + (StepSeconds / 2);
        });
        record("orders/s in the 20 s after the kill", perSecond!.Value);
        record("the killed member is back, s", back!.Value);
        record("slowest order after the kill, ms", slowest);
        record("orders lost, duplicated or failed", last.Orders.Lost + last.Orders.Doubled + last.Orders.Errors);
    }

    private static void PrintCpu(string title, Dictionary<string, double> now, Dictionary<string, double> before, double scale) => Console.WriteLine(
        $"  {title}: " + string.Join(", ", now.Select(p => FormattableString.Invariant($"{p.Key} {(p.Value - before.GetValueOrDefault(p.Key)) * scale:0.0}"))));
}
