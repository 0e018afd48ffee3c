using System.Diagnostics;
using System.Threading.Channels;
using Etcd.Bench.Load;
using Etcd.Client;
using Etcd.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Etcd.Bench.Settings;

/// <summary>Service instances in one process. Each has its own host, connections and validated options, so they share only the CPU and the heap.</summary>
internal sealed class ProviderFleet(string endpoints, bool hasLayers, bool reports) : IAsyncDisposable
{
    private const int OtherSettings = 20;

    // Lets one change's reports, and the lease renewals that a collection held up, finish before the next change.
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(1);

    private readonly EtcdClient _writer = new(endpoints);
    private readonly List<IHost> _hosts = [];
    private readonly Channel<(int Limit, long At)> _applied = Channel.CreateUnbounded<(int, long)>();
    private int _limit;

    public async Task StartAsync(int count, CancellationToken cancellationToken)
    {
        for (int i = 0; i < OtherSettings; i++)
            await _writer.Kv.PutAsync($"config/{(hasLayers && i % 2 == 0 ? "common" : "shop")}/Other/{i}", "value", null, cancellationToken);
        for (int i = 0; i < count; i++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            _hosts.Add(BuildHost());
        }
    }

    /// <summary>Records, for every change and instance, the time from sending the put until the options monitor has the new value.</summary>
    public async Task<LatencyHistogram> MeasureAsync(int changes, CancellationToken cancellationToken)
    {
        var latency = new LatencyHistogram();
        for (int change = 0; change < changes; change++)
        {
            await Task.Delay(Pause, cancellationToken);
            // Collect between changes: a pause of the shared heap stops all instances at once, which separate processes never see.
            GC.Collect();
            await Task.Delay(Pause, cancellationToken);
            long sent = Stopwatch.GetTimestamp();
            await _writer.Kv.PutAsync("config/shop/Shop/Limit", $"{++_limit}", null, cancellationToken);
            await ReceiveAsync(_limit, sent, latency, cancellationToken);
        }

        return latency;
    }

    /// <summary>Rolls a candidate out to all instances, and records the time from sending the abort until each has the stored value again.</summary>
    public async Task<LatencyHistogram> MeasureRollbacksAsync(int rollouts, CancellationToken cancellationToken)
    {
        const int Candidate = int.MaxValue;
        var latency = new LatencyHistogram();
        var store = new EtcdSettingsStore(_writer, "config/shop/");
        for (int i = 0; i < rollouts; i++)
        {
            var baking = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var options = new EtcdRolloutOptions
            {
                Stages = [EtcdRolloutStage.Percent(100)],
                Bake = Deadline,
                OnProgress = progress => _ = progress.BakesUntil is not null && baking.TrySetResult(),
            };
            EtcdSettingsPlan plan = await store.PlanEditAsync(new Dictionary<string, string?> { ["Shop:Limit"] = $"{Candidate}" }, cancellationToken);
            Task<EtcdRolloutProgress> rollout = store.RollOutAsync(plan, "bench", null, options, cancellationToken);
            if (await Task.WhenAny(rollout, baking.Task) == rollout)
                throw new LoadFailedException($"the rollout has ended by itself: {(await rollout).AbortReason}");

            await ReceiveAsync(Candidate, 0, new LatencyHistogram(), cancellationToken);
            GC.Collect();
            await Task.Delay(Pause, cancellationToken);
            long sent = Stopwatch.GetTimestamp();
            await store.AbortRolloutAsync("bench", null, null, cancellationToken);
            await ReceiveAsync(_limit, sent, latency, cancellationToken);
            await rollout;
        }

        return latency;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.SelectMany(host => host.Services.GetRequiredService<IConfiguration>().GetEtcdProviders())
            .Select(provider => provider.DisposeAsync().AsTask()));
        _hosts.ForEach(host => host.Dispose());
        await _writer.DisposeAsync();
    }

    private async Task ReceiveAsync(int expected, long sent, LatencyHistogram latency, CancellationToken cancellationToken)
    {
        for (int i = 0; i < _hosts.Count; i++)
        {
            (int limit, long at) = await _applied.Reader.ReadAsync(cancellationToken).AsTask().WaitAsync(Deadline, cancellationToken);
            if (limit != expected)
                throw new LoadFailedException($"an instance applied {limit} instead of {expected}");
            if (sent != 0)
                latency.Record((long)Stopwatch.GetElapsedTime(sent, at).TotalNanoseconds);
        }
    }

    private IHost BuildHost()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop" });
        builder.AddEtcdConfiguration(
            "etcd",
            settings =>
            {
                (settings.ConnectionString, settings.UseLayers, settings.ReportStatus) = (endpoints, hasLayers, reports);
                settings.Prefixes.Add(hasLayers ? "config/" : "config/shop/");
                settings.DisableMetrics = settings.DisableTracing = true;
            },
            source => source.LoggerFactory = NullLoggerFactory.Instance);
        builder.Services.AddOptions<ShopOptions>().BindConfiguration("Shop").Validate(options => options.Limit >= 0);
        IHost host = builder.Build();
        host.Services.GetRequiredService<IOptionsMonitor<ShopOptions>>()
            .OnChange(options => _applied.Writer.TryWrite((options.Limit, Stopwatch.GetTimestamp())));
        return host;
    }

    private sealed class ShopOptions
    {
        public int Limit { get; set; }
    }
}
