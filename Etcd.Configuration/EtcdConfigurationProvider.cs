using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Effects;
using Etcd.Configuration.Flags;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Reporting;
using Etcd.Configuration.Rollouts.Instance;
using Etcd.Configuration.Sealing;
using Etcd.Configuration.Validation;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;

namespace Etcd.Configuration;

/// <summary>
/// Provides the settings of one <see cref="EtcdConfigurationSource"/>. Safe for concurrent use.
/// <para>The settings always belong to a single revision. On a change, they are replaced as a whole, then listeners are notified, and the next
/// revision waits until all listeners have returned. So options that are bound on notification, as <c>IOptionsMonitor</c> does, never mix two
/// revisions. Code that reads several settings at other times may see a replacement in between; use <c>IConfigurationRoot.ReadAtOneRevision</c> to
/// prevent that.</para>
/// <para>No new revision is applied while a listener, <see cref="EtcdConfigurationSource.OnLoadException"/>,
/// <see cref="EtcdConfigurationSource.MapName"/>, a validator or a parser runs. A load or reload that they start on their own thread does nothing. They must not
/// wait for one on another thread: that would deadlock. One that blocks for 10 seconds is logged, and its thread is interrupted at shutdown.
/// Only a slow <see cref="EtcdSettingsStore.CheckAsync">check</see> runs such code beside a reload, and a shutdown does not interrupt it.</para>
/// <para>A failure never clears the settings: the last good ones stay until there are better ones.</para>
/// </summary>
public sealed class EtcdConfigurationProvider : ConfigurationProvider, IDisposable, IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly LateLoggerFactory _logging;
    private readonly ProviderContext _context;
    private readonly OtherSources _others;
    private readonly StatusReporter? _reporter;
    private readonly ReadTracker? _reads;
    private readonly StateMachine _machine;
    private readonly Loader _loader;
    private readonly List<Func<CancellationToken, Task>> _loops = [];
    private readonly Lazy<Task> _ended;
    private Task? _following;

    internal EtcdConfigurationProvider(EtcdConfigurationSource source, IConfigurationBuilder configuration)
    {
        HostLogging.ObserveHosts();
        _logging = new LateLoggerFactory(source.LoggerFactory);
        _context = new ProviderContext(this, source, _logging, _stopping.Token);
        _others = new OtherSources(_context, configuration);
        if (source.ReportAs is not null)
            _reporter = new StatusReporter(_context.Client, source, _context.Layers, _context.Log);
        _machine = new StateMachine(_context, _reporter);
        _context.CallOuts.OnBlocked = _machine.OnBlocked;
        var factory = new SettingsFactory(_context, _machine, _others);
        var fallbacks = new Fallbacks(_context, _machine, factory);
        _context.Needs = fallbacks.Needs;
        var refresher = new Refresher(_context, _machine, factory, fallbacks);
        _loader = new Loader(_context, _machine, factory, fallbacks, refresher, _others);
        _loops.Add(new Follower(_context, _machine, _loader).RunAsync);
        if (factory.Parsers.Any)
            _loops.Add(refresher.RunAsync);
        if (_context.Keys.CanChange)
            _loops.Add(stopping => _context.Keys.FollowAsync(() => _machine.State.UsedKeyIds(), () => _reporter?.Reconsider(), stopping));
        if (_reporter is not null)
        {
            _reads = new ReadTracker(_context.CallOuts, _reporter.Reconsider);
            var effects = new EffectReporter(_machine, _reads, _others, _context.Log);
            _reporter.DescribeEffects = effects.DescribeStored;
            _reporter.DescribeSealing = () => new(_context.Keys.Ids, _machine.State.UsedKeyIds(), SealingReport.MappingOf(source), _context.Keys.LostIds);
            if (source.ReloadOnChange)
                JoinRollouts(new CandidateTarget(_context, _machine, factory, _loader, effects), _reporter);
        }

        Startup = new HostStartup(_context, _machine, _loader, fallbacks);
        _ended = new Lazy<Task>(EndAsync);
        Telemetry.Add(this);
    }

    /// <summary>The provider's current status.</summary>
    public EtcdConfigurationStatus Status
    {
        get
        {
            ReloadState state = _machine.State;
            Exception? blockage = _context.CallOuts.Blockage;
            return new EtcdConfigurationStatus
            {
                State = blockage is not null ? EtcdConfigurationState.Blocked : state.Name,
                Origin = state.Settings.Origin,
                Revision = state.Revision,
                Count = state.Settings.Values.Count,
                RolloutId = state.Running?.Candidate.Id,
                Problem = blockage ?? state.Problem ?? state.RefreshFailure,
                Age = _context.Feed.OldestWord is { } word ? _context.Source.TimeProvider.GetElapsedTime(word) : null,
            };
        }
    }

    /// <summary>The selected keys, for display and metrics.</summary>
    internal string Name => string.Join(",", _context.Source.Selections.Select(s => s.Name));

    /// <summary>How long the settings may go unconfirmed; null if changes are not followed.</summary>
    internal TimeSpan? StaleAfter => _context.StaleAfter;

    /// <summary>Incremented before and after each replacement of the settings, so it is odd during one.</summary>
    internal long Version => _machine.Version;

    /// <summary>Why the private keys would fail a restart; null if they would not, or are not followed.</summary>
    internal string? KeyLoss => _context.Source.ReloadOnChange ? _context.Keys.DescribeLoss(_machine.State.UsedKeyIds()) : null;

    internal HostStartup Startup { get; }

    internal CheckResponder? Checks { get; private set; }

    /// <summary>Whether the provider must be connected to the host even without validation.</summary>
    internal bool NeedsHost => _context.Source.LastKnownGoodFile is not null || _reporter is not null;

    /// <summary>Whether it takes part in rollouts, and so needs the host's health.</summary>
    internal bool NeedsHealth => _reporter is not null && _context.Source.ReloadOnChange;

    /// <summary>
    /// Loads the settings and blocks until they are there. Then starts to follow changes if <see cref="EtcdConfigurationSource.ReloadOnChange"/> is
    /// set.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">The settings could not be loaded, and there is no fallback.</exception>
    public override void Load()
    {
        ObjectDisposedException.ThrowIf(_stopping.IsCancellationRequested, this);
        if (_context.CallOuts.IsOnThisThread)
            return;
        // Configuration loads synchronously, so the caller must block. The work runs on the thread pool and never needs the caller: neither its
        // synchronization context, which is blocked meanwhile, nor a lock that it holds. If the caller is itself a pool thread, the runtime adds a
        // thread while this wait lasts, so that many concurrent loads do not starve each other.
        var loading = Task.Run(() => _loader.LoadAsync(StartFollowing, _stopping.Token));
        _context.Source.TimeProvider.Control?.BeforeBlocking(loading);
        loading.GetAwaiter().GetResult();
    }

    /// <summary>
    /// Reloads the settings now, whether or not changes are followed. A failure is reported like that of any load and leaves the settings unchanged.
    /// </summary>
    /// <returns>Whether the settings now match etcd. If a listener or parser calls this method, it does nothing and returns true.</returns>
    public async Task<bool> ReloadAsync(CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_stopping.IsCancellationRequested, this);
        if (_context.CallOuts.IsOnThisThread)
            return true;
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
        return await _loader.ReadAgainAsync(both.Token).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override bool TryGet(string key, out string? value)
    {
        ArgumentNullException.ThrowIfNull(key);
        bool exists = Trial.Of(this) is { } trial ? trial.TryGet(key, out value) : base.TryGet(key, out value);
        _reads?.OnRead(key, value);
        return exists;
    }

    /// <inheritdoc/>
    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        ArgumentNullException.ThrowIfNull(earlierKeys);
        long version = Version;
        IEnumerable<string> children = Trial.Of(this) is { } trial
            ? FlagOverrides.Children(parentPath, [.. earlierKeys], trial.Settings, trial.GetChildKeys)
            : FlagOverrides.Children(parentPath, [.. earlierKeys], Data, base.GetChildKeys);
        _reads?.OnListed(parentPath, !children.Any(), version);
        return children;
    }

    /// <summary>Describes the selected keys and whether they are required.</summary>
    public override string ToString() =>
        $"{nameof(EtcdConfigurationProvider)} for {string.Join(", ", _context.Source.Selections)} ({(_context.Source.Optional ? "Optional" : "Required")})";

    /// <summary>Ends the watch and the client in the background. The settings stay readable but no longer change.</summary>
    public void Dispose() => _ = _ended.Value;

    /// <summary>As <see cref="Dispose"/>, but waits until the watch and the client have ended.</summary>
    public ValueTask DisposeAsync() => new(_ended.Value);

    internal void UseLogging(ILoggerFactory logging) => _logging.Use(logging);

    /// <summary>The host has stopped, and is about to dispose of the configuration without waiting for its providers.</summary>
    internal Task OnHostStoppedAsync() => Task.WhenAll(StopReportingAsync(), _context.CallOuts.InterruptAsync());

    /// <summary>Whether these are the settings in use.</summary>
    internal bool Uses(IDictionary<string, string?> settings) => settings == _machine.State.Visible.Values;

    internal string? KeyOf(string name) => _machine.State.Visible.Keys.GetValueOrDefault(name);

    /// <summary>Tells the reads of startup code from later ones. Only the first call counts.</summary>
    internal void OnHostBuilt(IConfiguration whole, IHostApplicationLifetime? lifetime)
    {
        if (_reads is not { Phase: HostPhase.Building } || _reporter is null)
            return;
        _others.Complete(whole);
        _reads.Phase = HostPhase.Starting;
        lifetime?.ApplicationStarted.Register(() =>
        {
            _reads.Phase = HostPhase.Running;
            _reporter.Reconsider();
        });
        // Another source may begin to override a key. The subscription ends with the configuration.
        _ = ChangeToken.OnChange(whole.GetReloadToken, _reporter.Reconsider);
        _reporter.Reconsider();
    }

    /// <summary>The host starts, so its configuration has all sources.</summary>
    internal void OnHostStarting(IConfiguration whole)
    {
        _others.Complete(whole);
        _others.CheckMerges(_machine.State.Settings);
    }

    internal void Show(SettingsSnapshot settings) => Data = settings.Values;

    internal void NotifyListeners() => OnReload();

    private void JoinRollouts(CandidateTarget target, StatusReporter reporter)
    {
        var participant = new RolloutParticipant(_context.Client, _context.Layers, target, reporter, _context.Source, _context.Log);
        _machine.ReconsiderCandidate = participant.Reconsider;
        Checks = participant.Checks;
        _loops.Add(participant.RunAsync);
    }

    private void StartFollowing()
    {
        if (_context.Source.ReloadOnChange)
            _following ??= Task.Run(() => Task.WhenAll(_loops.Select(loop => loop(_stopping.Token))), CancellationToken.None);
    }

    private Task StopReportingAsync() => _reporter?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    private async Task EndAsync()
    {
        Telemetry.Remove(this);
        Startup.Dispose();
        await _stopping.CancelAsync().ConfigureAwait(false);
        if (await _context.CallOuts.InterruptAsync().ConfigureAwait(false))
            await Task.WhenAll(_following ?? Task.CompletedTask, _loader.Retrying ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await StopReportingAsync().ConfigureAwait(false);
        await _context.Client.DisposeAsync().ConfigureAwait(false);
    }
}
