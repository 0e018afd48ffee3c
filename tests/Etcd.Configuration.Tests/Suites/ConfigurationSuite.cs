using System.Collections.Concurrent;
using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.Configuration.Reloading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Etcd.Configuration.Tests.Suites;

/// <summary>What the suites share; each is run against a member of this project and against the real etcd.</summary>
public abstract class ConfigurationSuite : ClientSuite
{
    private EtcdClient? _client;

    /// <summary>A client that writes what the configuration reads.</summary>
    protected EtcdClient Client => _client ??= NewClient();

    protected async Task<long> PutAsync(string key, EtcdValue value) => (await Client.Kv.PutAsync(Prefix + key, value, null, Token)).Revision;

    /// <summary>Writes several keys in one revision.</summary>
    protected async Task PutTogetherAsync(params (string Key, string Value)[] pairs) => await Client.Kv.CommitAsync(
        new EtcdTxn().Then([.. pairs.Select(pair => (EtcdOp)EtcdOp.Put(Prefix + pair.Key, pair.Value))]), null, Token);

    /// <summary>Builds a configuration of the keys below the test's prefix. It has a host only if it reports.</summary>
    protected IConfigurationRoot Build(Action<EtcdConfigurationSource> configure, string? url = null)
    {
        var plain = new EtcdConfigurationSource();
        Configure(plain);
        if (plain.ReportAs is not null)
            return Keep(new RegisteredSource(Configure)).Root;

        IConfigurationRoot root = new ConfigurationBuilder().Add(plain).Build();
        Keep(new Ending(root));
        return root;

        void Configure(EtcdConfigurationSource source)
        {
            (source.ConnectionString, source.LoadTimeout, source.TimeProvider) = (url ?? Url, Patience, Time);
            configure(source);
        }
    }

    /// <summary>As <see cref="Build"/>, with all keys below the prefix, and following changes.</summary>
    protected IConfigurationRoot Follow(Action<EtcdConfigurationSource>? configure = null, string? url = null) => Build(
        source =>
        {
            source.AddPrefix(Prefix);
            source.ReloadOnChange = true;
            configure?.Invoke(source);
        },
        url);

    /// <summary>
    /// Where nobody listens a load fails after a few attempts, and not when a time is over that a load from a server could need on a busy machine.
    /// </summary>
    protected static void GiveUpSoon(EtcdConfigurationSource source)
    {
        source.ClientOptions = EtcdClientOptions.Parse(source.ConnectionString!);
        source.ClientOptions.Retry.MaxRetries = 2;
        source.ConnectionString = null;
    }

    protected static EtcdConfigurationProvider ProviderOf(IConfigurationRoot root) => Assert.Single(root.GetEtcdProviders());

    /// <summary>Records a function's result at each notification, except those of changes that are already visible.</summary>
    protected static ConcurrentQueue<T> Record<T>(IConfiguration configuration, Func<T> read)
    {
        // Settings are visible before their notification, so wait for it by sending the reload loop an event that does nothing.
        foreach (EtcdConfigurationProvider provider in ((IConfigurationRoot)configuration).GetEtcdProviders())
            provider.Components.Port.Send(new ReloadEvent.Examine(static _ => Task.FromResult<ExamineResult?>(null)));

        var seen = new ConcurrentQueue<T>();
        ChangeToken.OnChange(configuration.GetReloadToken, () => seen.Enqueue(read()));
        return seen;
    }

    private sealed class Ending(IConfigurationRoot root) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            foreach (EtcdConfigurationProvider provider in root.GetEtcdProviders())
                await provider.DisposeAsync();
        }
    }
}
