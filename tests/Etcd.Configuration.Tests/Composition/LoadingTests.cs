using System.Diagnostics;
using Etcd.Configuration.Tests.Suites;
using Etcd.TestKit.Network;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace Etcd.Configuration.Tests.Composition;

/// <summary>
/// Goal: a load, which blocks its caller as configuration does, always ends. Method: callers whose threads could be waited for: one with a
/// synchronization context that runs nothing meanwhile, and as many threads of the pool as there are, on which client and server work too.
/// </summary>
public sealed class LoadingTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    // More than the pool begins with on any machine that tests run on, and each with a client of its own.
    private static readonly int Loads = (2 * Environment.ProcessorCount) + 16;

    protected override string Url => etcd.Url;

    [Fact]
    public async Task Watches_that_start_together_reread_each_prefix_once()
    {
        await PutAsync("Color", "blue");
        FaultProxy own = NewProxy();
        object port = new Uri(own.Url).Port;
        int reads = 0;
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Etcd.Client",
            Sample = (ref span) => span.Name == "range" ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = span => Interlocked.Add(ref reads, port.Equals(span.GetTagItem("server.port")) && span.OperationName == "range" ? 1 : 0),
        };

        ActivitySource.AddActivityListener(listener);
        var clock = new FakeTimeProvider();

        IConfigurationRoot root = Follow(source =>
        {
            source.ConnectionString = own.Url;
            source.AddPrefix("second").AddPrefix("third").TimeProvider = clock;
            // Ages the load, so that the age returns to zero only when every watch has started.
            source.MapName = name =>
            {
                clock.Advance(TimeSpan.FromMilliseconds(1));
                return name;
            };
        });
        await UntilAsync(() => ProviderOf(root).Status.Age == TimeSpan.Zero);

        Assert.Equal(3 + 3, reads);
    }

    [Fact]
    public async Task Building_a_host_does_not_wait_for_a_background_read()
    {
        FaultProxy proxy = NewProxy();
        await proxy.RefuseAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddEtcdSource(source =>
        {
            source.AddPrefix(Prefix).ConnectionString = proxy.Url;
            GiveUpSoon(source);
            source.ClientOptions!.ConnectTimeout = source.ClientOptions.HangTimeout = source.LoadTimeout = TimeSpan.FromHours(1);
            source.ClientOptions.KeepAliveInterval = TimeSpan.FromHours(1);
            source.Optional = source.ReloadOnChange = true;
            source.OnWatchException = _ => TimeSpan.Zero;
        });
        EtcdConfigurationProvider provider = Keep(ProviderOf(builder.Configuration));
        proxy.Hold(ProxyDirection.ToServer);
        proxy.Accept();
        await UntilAsync(() => proxy.Accepted > 0);

        using IHost host = await Task.Run(builder.Build, Token).WaitAsync(Patience, Token);

        Assert.Equal(EtcdConfigurationOrigin.None, provider.Status.Origin);
    }

    [Fact]
    public async Task A_load_needs_nothing_of_its_callers_synchronization_context()
    {
        await PutAsync("Paint/Color", "blue");
        var context = new SilentContext();

        // On a thread of its own, which ends with its context.
        string? color = await Task.Factory.StartNew(
            () =>
            {
                SynchronizationContext.SetSynchronizationContext(context);
                IConfigurationRoot root = Build(source => source.AddPrefix(Prefix));
                root.Reload();
                return root["Paint:Color"];
            },
            Token,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default).WaitAsync(Patience, Token);

        Assert.Equal("blue", color);
        Assert.Equal(0, context.Posted);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Loads_on_all_threads_of_the_pool_do_not_starve_each_other()
    {
        await PutAsync("Paint/Color", "blue");
        using var together = new Barrier(Environment.ProcessorCount);

        Task<string?>[] loads = [.. Enumerable.Range(0, Loads).Select(i => Task.Run(() =>
        {
            // The first ones hold every thread that the pool begins with before any of them has loaded.
            if (i < Environment.ProcessorCount)
                together.SignalAndWait(Token);

            return Build(source => source.AddPrefix(Prefix))["Paint:Color"];
        }))];

        Assert.All(await Task.WhenAll(loads).WaitAsync(Patience, Token), color => Assert.Equal("blue", color));
    }

    /// <summary>As that of a thread that is blocked: what is posted to it never runs.</summary>
    private sealed class SilentContext : SynchronizationContext
    {
        private int _posted;

        public int Posted => Volatile.Read(ref _posted);

        public override void Post(SendOrPostCallback d, object? state) => Interlocked.Increment(ref _posted);
    }
}
