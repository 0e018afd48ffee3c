using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.LastKnownGood;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Reporting;
using Etcd.Configuration.Rollouts;
using Etcd.Configuration.Sealing;
using Etcd.Configuration.Tracking;
using Etcd.Configuration.Validation;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Composition;

/// <summary>
/// The composition root of one provider: creates its reload loop and the features that its source enables, and starts and stops
/// them.
/// </summary>
internal sealed class ProviderComponents : IAsyncDisposable
{
    private static readonly TimeSpan LongestCallback = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopping = new();
    private readonly IEtcdClient _client;
    private readonly Task _loop;
    private readonly Lazy<Task> _following;
    private ProcessEndListener? _processEnd;

    /// <param name="provider">The provider.</param>
    /// <param name="source">Its source.</param>
    /// <param name="others">The sources around it.</param>
    /// <param name="logging">The logging.</param>
    public ProviderComponents(EtcdConfigurationProvider provider, EtcdConfigurationSource source, OtherSources others, ILoggerFactory logging)
    {
        (Source, Stopping) = (source, _stopping.Token);
        ILogger log = Log = logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory);
        TimeProvider clock = source.TimeProvider;
        Options = new([.. source.Selections], source.KeyDelimiter, source.Optional, source.ReloadOnChange, clock, () => source.User);
        Port = new(new ReloadState { IsProvisional = source.Registration is not null }, clock);

        // A blocked callback must be reported before the settings count as stale.
        Callbacks = new(StaleAfter / 2 is { } half && half < LongestCallback ? half : LongestCallback, clock, log);

        Keys = new KeyRing(source, log);
        var sealing = new SealedSettings(Keys);
        var parsers = new AsyncParsers(Options.Keys, source.LoadTimeout, clock);
        var factory = new SettingsFactory(Options, parsers, source.MapName, others.ReadFlags, sealing, log);
        Validator = new(provider, provider.WithAssignments, Reads);
        Backup = source.LastKnownGoodFile is null ? null : new(source, Options.Keys, factory, sealing, log);

        _client = source.CreateClient(logging);
        EtcdRange[] roots = RootRanges.Of(Options.Keys);
        var reader = new StoreReader(_client, roots, source.LoadTimeout, clock.ForRetries);
        OutageLog outage = Outage = new(log);
        Feed = new(_client, roots, source.StaleAfter, clock) { IsHeldUp = () => Callbacks.IsRunning };
        Backlog = new(roots.Length, () => Port.State.Revision, clock);
        Loader = new(Port, Options, reader, Feed, parsers);
        Earlier = new(Options, reader, factory, Backup, log);

        List<IStateObserver> observers = [];
        if (source.ReportAs is not null && Reads is not null)
        {
            var effects = new EffectReporter(Reads, others.FindNeighbors, log);
            Reporter = new(_client, source, Options.Layers, Callbacks, effects, DescribeSealing, log);
            Reads.Changed += Reporter.Refresh;
            observers.AddRange(effects, Reporter);
            if (source.ReloadOnChange)
            {
                observers.Add(Rollouts = new(
                    _client, Options.Layers, new(Port, Options, reader, factory, Validator, Callbacks, log), Reporter, effects, source, log));
            }
        }

        // A provider that is built after the host is never validated, and so could not be judged.
        if (Rollouts is not null && source.Registration!.Connected is null)
            Loader.OnFirstRead = AddCandidateAsync;

        var loop = new ReloadLoop(Port, Options, factory, Earlier, provider, Callbacks, new(Validator, Backup, observers), outage, log, Stopping);
        _loop = Background.Run(loop.RunAsync);

        Func<Exception, int, TimeSpan>? askForPause = source.OnWatchException is { } ask ? (e, failures) => ask(new(provider, e, failures)) : null;
        _following = new(() => Background.Run(() => Task.WhenAll(
            new WatchLoop(Port, Options, reader, Feed, Backlog, Loader, askForPause, outage, log).RunAsync(Stopping),
            parsers.Any ? Loader.RefreshParsersAsync(source.ParserRefreshInterval, Stopping) : Task.CompletedTask,
            Keys.CanChange ? Keys.FollowAsync(UsedKeyIds, () => Reporter?.Refresh(), Stopping) : Task.CompletedTask,
            Rollouts?.RunAsync(Stopping) ?? Task.CompletedTask)));
    }

    public EtcdConfigurationSource Source { get; }

    public CancellationToken Stopping { get; }

    public ILogger Log { get; }

    public LoadOptions Options { get; }

    public ReloadPort Port { get; }

    public UserCallbackRunner Callbacks { get; }

    public ChangeFeed Feed { get; }

    public ChangeBacklog Backlog { get; }

    public OutageLog Outage { get; }

    public FallbackSettingsFinder Earlier { get; }

    public SettingsValidator Validator { get; }

    public LastKnownGoodBackup? Backup { get; }

    public ReadTracker? Reads => Source.Registration?.Reads;

    public StatusReporter? Reporter { get; }

    public RolloutParticipant? Rollouts { get; }

    public TimeSpan? StaleAfter => Source.ReloadOnChange && Source.StaleAfter != Timeout.InfiniteTimeSpan ? Source.StaleAfter : null;

    /// <summary>Why the private keys would fail a restart; null if they would not, or are not followed.</summary>
    public string? KeyLoss => Source.ReloadOnChange ? Keys.DescribeLoss(UsedKeyIds()) : null;

    private KeyRing Keys { get; }

    private StoreLoader Loader { get; }

    /// <summary>Loads the settings, and then follows changes if the source asks for that.</summary>
    public async Task<bool> LoadAsync(string span, CancellationToken cancellation)
    {
        // A provider that follows changes does this on a timer.
        if (Keys.CanChange && !Source.ReloadOnChange)
            await Keys.RefreshAsync(cancellation).ConfigureAwait(false);
        try
        {
            bool isCurrent = await Loader.LoadAsync(span, cancellation).ConfigureAwait(false);
            if (Source.ReloadOnChange)
                _ = _following.Value;
            return isCurrent;
        }
        catch (EtcdConfigurationException e) when (Port.State is { IsLoaded: false, InitialOverlay: { } initial })
        {
            throw await RefuseStartAsync(initial.Id, e).ConfigureAwait(false);
        }
    }

    /// <summary>Tells a rollout that the process cannot start with its candidate, and returns the exception that fails the start.</summary>
    public async Task<EtcdConfigurationException> RefuseStartAsync(string rollout, EtcdConfigurationException cause)
    {
        await StopReportingAsync(cause.Message).ConfigureAwait(false);
        return new($"The application cannot start with the candidate of rollout {rollout}. {cause.Message}", cause) { Key = cause.Key };
    }

    /// <summary>
    /// Runs a validation step while the host is built. Application code runs on the caller's thread, because that thread holds
    /// locks of the service provider that validators may need.
    /// </summary>
    /// <returns>Whether the settings were replaced.</returns>
    public bool Examine(Func<IReloadContext, Task<ExamineResult?>> step) =>
        !Callbacks.IsOnThisThread && !Stopping.IsCancellationRequested && Port.Send(new ReloadEvent.Examine(step));

    /// <summary>Stops the status report. The provider keeps following changes.</summary>
    /// <param name="failure">Why the process ends; null if no failure is known.</param>
    public async Task StopReportingAsync(string? failure = null)
    {
        if (Reporter is null)
            return;

        // A rollout treats a canary whose report is deleted as scaled in. One that stops because of a failure leaves the reason instead.
        Reporter.FinalReport ??= Rollouts?.FinalReport(failure);
        Reads!.Changed -= Reporter.Refresh;
        await Reporter.DisposeAsync().ConfigureAwait(false);
        _processEnd?.Dispose();
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        Port.Close();
        if (await Callbacks.EndsSoonAsync().ConfigureAwait(false))
        {
            await Task.WhenAll(_loop, _following.IsValueCreated ? _following.Value : Task.CompletedTask)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        await StopReportingAsync().ConfigureAwait(false);
        await _client.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<ReloadEvent.Read> AddCandidateAsync(ReloadEvent.Read read, CancellationToken cancellation)
    {
        if (await Rollouts!.FindOfferAsync(read.View, cancellation).ConfigureAwait(false) is not { } candidate)
            return read;

        if (await Rollouts.TryTakeAsync(candidate, read.View.Revision, cancellation).ConfigureAwait(false) is { } overlay)
        {
            _processEnd = new(StopReportingAsync);
            return read with { InitialOverlay = overlay };
        }

        try
        {
            // The candidate may have been committed since the first read.
            return await Loader.ReadAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (LoadFailures.IsFailure(e))
        {
            return read;
        }
    }

    private string[] UsedKeyIds() => SealedSettings.UsedKeyIds(Port.State);

    private SealingReport DescribeSealing()
    {
        LayerMapping[]? mapping = Source is not { MapName: null, KeyDelimiter: "/" } || Options.Keys.Any(static s => s.HasParser) ? null
            : Options.Selections.All(static s => s is { Format: EtcdValueFormat.Raw, Section: null }) ? []
            : [.. Options.Selections.Zip(Options.Keys, static (s, keys) => new LayerMapping(keys.Layer, $"{s.Format}", s.Section))];
        return new(Keys.Ids, UsedKeyIds(), mapping, Keys.LostIds, Keys.Problem);
    }
}
