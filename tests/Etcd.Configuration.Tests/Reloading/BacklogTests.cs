using System.Collections.Concurrent;
using Etcd.Client;
using Etcd.Configuration.Tests.Validation;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Configuration.Tests.Reloading;

/// <summary>Goal: a busy application skips to the newest valid revision, and ends with what a fresh one would load.</summary>
public sealed class BacklogTests(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    private readonly TaskCompletionSource _released = new();

    public override ValueTask DisposeAsync()
    {
        _released.TrySetResult();
        return base.DisposeAsync();
    }

    [Fact]
    public async Task A_slow_listener_gets_only_the_newest_revision_and_meanwhile_the_provider_says_that_it_is_behind()
    {
        WebApplication app = Build(static b => b.Services.AddHealthChecks().AddEtcdConfiguration());
        ConcurrentQueue<string?> seen = await HoldAsync(app);

        long last = 0;
        for (int i = 1; i <= 200; i++)
            last = await PutAsync("Limit", $"{i}");
        await UntilArrivedAsync(app, last);

        Assert.Equal(EtcdConfigurationState.Behind, StatusOf(app).State);
        await UntilAsync(async () => (await app.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token)).Status == HealthStatus.Degraded);
        _released.SetResult();
        await UntilAsync(() => seen.Count > 1);
        Assert.Equal(["0", "200"], seen);
        Assert.Equal(EtcdConfigurationState.Current, StatusOf(app).State);
    }

    [Fact]
    public async Task A_good_change_is_applied_although_a_bad_one_has_arrived_with_it()
    {
        WebApplication app = Build(static b => b.Services.AddOptions<ValidationTests.ShopOptions>().Bind(b.Configuration));
        await HoldAsync(app);

        await PutAsync("Limit", "7");
        await UntilArrivedAsync(app, await PutAsync("Limit", "many"));
        _released.SetResult();

        await UntilAsync(() => StatusOf(app).State == EtcdConfigurationState.Rejected);
        Assert.Equal("7", app.Configuration["Limit"]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Random_changes_of_several_layers_end_as_a_fresh_load_does(int seed)
    {
        string[] names = ["A", "a", "A/B", "C", "L", "L/0", "L/1", "L/1/X", "doc.json", "FeatureManagement/Beta"];
        string[] values = ["true", "false", "", "(whole list)", "(empty list)"];
        var random = new Random(seed);
        IConfigurationRoot following = Build(source => Select(source).ReloadOnChange = true);
        for (int round = 0; round < 15; round++)
        {
            for (int count = random.Next(1, 5); count > 0; count--)
            {
                IEnumerable<string> keys = random.GetItems(names, random.Next(1, 3)).Select(name => $"{Prefix}{random.Next(3)}/{name}").Distinct();
                await Client.Kv.CommitAsync(new EtcdTxn().Then([.. keys.Select(key => random.Next(4) == 0 ? (EtcdOp)EtcdOp.Delete(key)
                    : EtcdOp.Put(key, key.EndsWith(".json", StringComparison.Ordinal) ? $$"""{"P{{random.Next(3)}}":1}""" : values[random.Next(key.EndsWith('L') ? 5 : 2)]))]), null, Token);
            }

            string[] expected = Dump(Build(source => Select(source).Optional = true));
            await UntilAsync(() => Dump(following).SequenceEqual(expected, StringComparer.OrdinalIgnoreCase));
        }

        EtcdConfigurationSource Select(EtcdConfigurationSource source) =>
            Enumerable.Range(0, 3).Aggregate(source, (all, layer) => all.AddPrefix($"{Prefix}{layer}", EtcdValueFormat.ByExtension));

        static string[] Dump(IConfiguration root) => [.. root.AsEnumerable().Select(static pair => $"{pair}").Order(StringComparer.OrdinalIgnoreCase)];
    }

    private static Task UntilArrivedAsync(WebApplication app, long revision) =>
        UntilAsync(() => app.Configuration.GetEtcdProviders().Single().Components.Backlog.Newest >= revision);

    private async Task<ConcurrentQueue<string?>> HoldAsync(WebApplication app)
    {
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        ConcurrentQueue<string?> seen = Record(app.Configuration, () =>
        {
            entered.TrySetResult();
            _released.Task.Wait();
            return app.Configuration["Limit"];
        });
        await PutAsync("Limit", "0");
        await entered.Task.WaitAsync(Token);
        return seen;
    }
}
