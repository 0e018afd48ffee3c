using System.Net;
using Etcd.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Configuration.Tests.Rollouts.Harms;

/// <summary>
/// Goal: a change that harms users goes back. Method: two instances on Kestrel under steady traffic. Their clients, or the work's output, say
/// whether there is harm. The other rollout tests are in Etcd.VirtualTime.Tests.
/// </summary>
public abstract class HarmSuite(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    // Six seconds' worth, which makes the traffic steady.
    private const int CallsPerPhase = 240;

    private int _served;
    private int _harmed;

    protected async Task GoesBackAsync(Harm harm)
    {
        EtcdRolloutProgress end = await RollOutAsync(harm);

        Assert.True(end.Phase == EtcdRolloutPhase.Aborted, $"{_harmed} calls were harmed.\n{string.Join('\n', end.Events)}");
        Assert.Contains(harm.Reason, end.AbortReason, StringComparison.OrdinalIgnoreCase);
        TestContext.Current.TestOutputHelper!.WriteLine(end.AbortReason!);
    }

    /// <summary>Returns once the rollout has ended, and users have been harmed and are served again.</summary>
    private async Task<EtcdRolloutProgress> RollOutAsync(Harm harm)
    {
        WebApplication backend = Build(static _ => { }, static source => (source.ReloadOnChange, source.Optional) = (false, true));
        harm.MapBackend(backend);
        await backend.StartAsync(Token);
        var store = new EtcdSettingsStore(Client, Prefix);
        foreach ((string key, string value) in new Dictionary<string, string>(harm.Settings) { ["Backend"] = "{backend}", [harm.Key] = harm.Good })
            await PutAsync(key.Replace(':', '/'), Expand(value));
        using HttpClient a = await StartAsync(harm, "a"), b = await StartAsync(harm, "b");
        await UntilAsync(async () => (await store.GetInstancesAsync(Token)).Count == 2);

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        using var ticks = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        Task traffic = SendAsync();
        try
        {
            await UntilAsync(() => _served >= CallsPerPhase);
            _harmed = 0;
            Task<EtcdRolloutProgress> rollout = store.RollOutAsync(
                await store.PlanEditAsync(new Dictionary<string, string?> { [harm.Key] = Expand(harm.Bad) }, Token),
                "ann",
                null,
                // Only the harm may abort it, not a lack of evidence.
                new() { Bake = Patience, CheckTimeout = Patience, Patience = Patience, DoubtTimeout = TimeSpan.FromSeconds(6), AllowsUntried = true },
                Token);

            // The first canary may not get the work.
            await UntilAsync(async () => rollout.IsCompleted || await store.GetRolloutProgressAsync(Token) is { BakesUntil: not null });
            int calls = _served + _harmed;
            await UntilAsync(() => rollout.IsCompleted || _served + _harmed >= calls + CallsPerPhase);
            await store.PromoteRolloutAsync(cancellationToken: Token);
            EtcdRolloutProgress end = await rollout;
            calls = _served;
            await UntilAsync(() => end.Phase == EtcdRolloutPhase.Committed || (_harmed > 0 && _served >= calls + 10), $"harm and recovery, after: {end.AbortReason}");
            return end;
        }
        finally
        {
            await stop.CancelAsync();
            await traffic;
        }

        string Expand(string value) => value.Replace("{backend}", backend.Urls.First(), StringComparison.Ordinal);

        async Task SendAsync()
        {
            List<Task> open = [];
            while (await ticks.WaitForNextTickAsync(Token) && !stop.IsCancellationRequested)
                open.AddRange(CallAsync(a), CallAsync(b));
            await Task.WhenAll(open);
        }

        async Task CallAsync(HttpClient http)
        {
            bool isServed = false;
            _ = await Xunit.Record.ExceptionAsync(async () => isServed = await harm.IsServed(http, stop.Token));
            if (!stop.IsCancellationRequested)
                Interlocked.Increment(ref isServed ? ref _served : ref _harmed);
        }
    }

    private async Task<HttpClient> StartAsync(Harm harm, string name)
    {
        WebApplication app = Build(
            builder =>
            {
                builder.Services.AddSingleton<IEtcdClient>(NewClient());
                builder.WebHost.ConfigureKestrel(k => k.ConfigureEndpointDefaults(e => e.Protocols = harm.UsesHttp2 ? HttpProtocols.Http2 : HttpProtocols.Http1));
                harm.Add(builder);
            },
            source => (source.ReportAs, source.InstanceName) = ("orders", name));
        harm.Map(app);
        await app.StartAsync(Token);
        Keep(new Running(app));
        return new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false })
        {
            BaseAddress = new Uri(app.Urls.First()),
            DefaultRequestVersion = harm.UsesHttp2 ? HttpVersion.Version20 : HttpVersion.Version11,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
    }

    /// <summary>Stops the host when it asks for that, as <c>Run</c> does.</summary>
    private sealed class Running(WebApplication app) : IAsyncDisposable
    {
        private readonly Task _stopped = app.WaitForShutdownAsync();

        public async ValueTask DisposeAsync()
        {
            app.Lifetime.StopApplication();
            await _stopped.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
