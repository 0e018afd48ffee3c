using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Sealing;
using Etcd.Configuration.Validation;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Reloading;

/// <summary>What the parts of one provider share, apart from its state.</summary>
internal sealed class ProviderContext
{
    private static readonly TimeSpan LongestCallOut = TimeSpan.FromSeconds(10);

    public ProviderContext(EtcdConfigurationProvider provider, EtcdConfigurationSource source, ILoggerFactory logging, CancellationToken stopping)
    {
        (Provider, Source, Stopping) = (provider, source, stopping);
        Log = logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory);
        Outage = new OutageLog(Log);
        Keys = new KeyRing(source, Log);
        Selections = source.SelectKeys();
        EtcdRange[] roots = Roots.Of(Selections);
        Client = source.CreateClient(logging);
        Reader = new StoreReader(Client, roots, source.LoadTimeout, source.TimeProvider.ForRetries)
        {
            // A revocation must not take away settings that are in use.
            MaySkip = root => Roots.IsOptional(root, Selections) && !Needs(root),
        };
        Layers = new ReadLayers(Selections);
        // A blocked call must be named before the settings count as stale.
        CallOuts = new CallOuts(StaleAfter / 2 is { } half && half < LongestCallOut ? half : LongestCallOut, source.TimeProvider, Log);
        Turns = new ParserTurns(source.TimeProvider.ForDeadlines);
        Feed = new ChangeFeed(Client, roots, source.StaleAfter, source.TimeProvider) { IsHeldUp = () => CallOuts.IsRunning };
    }

    public EtcdConfigurationProvider Provider { get; }

    public EtcdConfigurationSource Source { get; }

    public CancellationToken Stopping { get; }

    public ILogger Log { get; }

    public OutageLog Outage { get; }

    public KeyRing Keys { get; }

    public SelectedKeys[] Selections { get; }

    /// <summary>See <see cref="Fallbacks.Needs"/>.</summary>
    public Func<EtcdRange, bool> Needs { private get; set; } = static _ => false;

    public ReadLayers Layers { get; }

    public IEtcdClient Client { get; }

    public StoreReader Reader { get; }

    public CallOuts CallOuts { get; }

    public ParserTurns Turns { get; }

    public ChangeFeed Feed { get; }

    public TimeSpan? StaleAfter => Source.ReloadOnChange && Source.StaleAfter != Timeout.InfiniteTimeSpan ? Source.StaleAfter : null;

    public IReadOnlyList<OptionsFailure> Validate(OptionsCheck check, SettingsSnapshot settings) =>
        CallOuts.Run("A validator", () => check(Provider, settings));
}
