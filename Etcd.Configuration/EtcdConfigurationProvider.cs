using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Files;
using Etcd.Configuration.Flags;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Reporting;
using Etcd.Configuration.Rollouts.Instance;
using Etcd.Configuration.Validation;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration;

/// <summary>
/// Provides the settings of one <see cref="EtcdConfigurationSource"/>. Safe for concurrent use.
/// <para>The settings always belong to a single revision. On a change, they are replaced as a whole, then listeners are notified, and the next
/// revision waits until all listeners have returned. So options that are bound on notification, as <c>IOptionsMonitor</c> does, never mix two
/// revisions. Code that reads several settings at other times may see a replacement in between; use <c>IConfigurationRoot.ReadAtOneRevision</c> to
/// prevent that.</para>
/// <para>No new revision is applied while a listener, <see cref="EtcdConfigurationSource.OnLoadException"/>,
/// <see cref="EtcdConfigurationSource.MapName"/>, a validator or a parser runs. A load or reload that they start on their own thread does nothing. They must not
/// wait for one on another thread: that would deadlock. One that blocks for 10 seconds is logged, and its thread is interrupted at shutdown.</para>
/// <para>A failure never clears the settings: the last good ones stay until there are better ones.</para>
/// </summary>
public sealed partial class EtcdConfigurationProvider : ConfigurationProvider, IDisposable, IAsyncDisposable
{
    private const string Validator = "A validator";

    private static readonly TimeSpan LongestCallOut = TimeSpan.FromSeconds(10);

    private readonly EtcdConfigurationSource _source;
    private readonly LateLoggerFactory _logging;
    private readonly ILogger _log;
    private readonly IEtcdClient _client;
    private readonly StoreReader _reader;
    private readonly ChangeFeed _feed;
    private readonly SettingsBuilder _builder;
    private readonly LastKnownGoodFile? _file;
    private readonly IConfigurationBuilder _configuration;
    private readonly SelectedKeys[] _selections;
    private readonly IDisposable? _hostObserver;
    private readonly StatusReporter? _reporter;
    private readonly RolloutParticipant? _participant;
    private readonly OutageLog _outage;
    private readonly CancellationTokenSource _stopping = new();

    private readonly Lazy<Task> _ended;

    private readonly MergeWarnings _merges;
    private readonly CallOuts _callOuts;
    private readonly AsyncParsers _parsers;

    // Held while settings are read, replaced and announced. It guards the fields below.
    private readonly SemaphoreSlim _gate = new(1, 1);
    private volatile ReloadState _state = new();
    private volatile HostLink _host;

    // The newest keys that were read. They are those of the settings unless the state has a rejection.
    private StoreView? _view;
    private Task? _following;
    private Task? _retrying;
    private long _version;

    // The configuration with all sources, once the host has started.
    private volatile IConfigurationRoot? _whole;

    internal EtcdConfigurationProvider(EtcdConfigurationSource source, IConfigurationBuilder configuration)
    {
        _source = source;
        HostLogging.ObserveHosts();
        _logging = new LateLoggerFactory(source.LoggerFactory);
        _log = _logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory);
        _outage = new OutageLog(_log);
        _configuration = configuration;
        _selections = source.SelectKeys();
        EtcdRange[] roots = Roots.Of(_selections);
        _client = source.CreateClient(_logging);
        _reader = new StoreReader(_client, roots, source.LoadTimeout, source.TimeProvider.ForRetries);
        // A blocked call must be named before the settings count as stale.
        _callOuts = new CallOuts(StaleAfter / 2 is { } half && half < LongestCallOut ? half : LongestCallOut, source.TimeProvider, _log) { OnBlocked = OnBlocked };
        _feed = new ChangeFeed(_client, roots, source.StaleAfter, source.TimeProvider) { IsHeldUp = () => _callOuts.IsRunning };
        _parsers = new AsyncParsers(_selections, source);
        _merges = new MergeWarnings(_log);
        _builder = new SettingsBuilder(_selections, source.MapName, _log);
        if (source.LastKnownGoodFile is { } path)
            _file = new LastKnownGoodFile(path, Describe(source), !source.SaveParsedValues && _selections.Any(static s => s.HasParser), source.TimeProvider, _log);
        if (source.ReportAs is not null)
            _reporter = new StatusReporter(_client, source, _log);
        if (_reporter is not null && source.ReloadOnChange)
            _participant = new RolloutParticipant(_client, [.. _selections.Select(static s => s.Layer)], this, _reporter, source, _log);
        _hostObserver = NeedsHost && !source.HasHost
            ? HostObserver.OnBuilding(static host => host.ConfigureServices(static (_, services) => OptionsValidation.AddIfNeeded(services)))
            : null;
        _host = new HostLink(IsAwaited: source.HasHost);
        _ended = new Lazy<Task>(EndAsync);
        Telemetry.Add(this);
    }

    /// <summary>The provider's current status.</summary>
    public EtcdConfigurationStatus Status
    {
        get
        {
            ReloadState state = _state;
            Exception? blockage = _callOuts.Blockage;
            return new EtcdConfigurationStatus
            {
                State = blockage is not null ? EtcdConfigurationState.Blocked : state.Name,
                Origin = state.Settings.Origin,
                Revision = state.Revision,
                Count = state.Settings.Values.Count,
                RolloutId = _running?.Candidate.Id,
                Problem = blockage ?? state.Problem ?? state.RefreshFailure,
                Age = _feed.OldestWord is { } word ? _source.TimeProvider.GetElapsedTime(word) : null,
            };
        }
    }

    /// <summary>The selected keys, for display and metrics.</summary>
    internal string Name => string.Join(",", _source.Selections.Select(s => s.Name));

    /// <summary>How long the settings may go unconfirmed; null if changes are not followed.</summary>
    internal TimeSpan? StaleAfter => _source.ReloadOnChange && _source.StaleAfter != Timeout.InfiniteTimeSpan ? _source.StaleAfter : null;

    /// <summary>Incremented before and after each replacement of the settings, so it is odd during one.</summary>
    internal long Version => Volatile.Read(ref _version);

    /// <summary>
    /// Loads the settings and blocks until they are there. Then starts to follow changes if <see cref="EtcdConfigurationSource.ReloadOnChange"/> is
    /// set.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">The settings could not be loaded, and there is no fallback.</exception>
    public override void Load()
    {
        ObjectDisposedException.ThrowIf(_stopping.IsCancellationRequested, this);
        if (_callOuts.IsOnThisThread)
            return;
        // Configuration loads synchronously, so the caller must block. The work runs on the thread pool and never needs the caller: neither its
        // synchronization context, which is blocked meanwhile, nor a lock that it holds. If the caller is itself a pool thread, the runtime adds a
        // thread while this wait lasts, so that many concurrent loads do not starve each other.
        var loading = Task.Run(() => LoadAsync(_stopping.Token));
        _source.TimeProvider.Control?.BeforeBlocking(loading);
        loading.GetAwaiter().GetResult();
    }

    /// <summary>
    /// Reloads the settings now, whether or not changes are followed. A failure is reported like that of any load and leaves the settings unchanged.
    /// </summary>
    /// <returns>Whether the settings now match etcd. If a listener or parser calls this method, it does nothing and returns true.</returns>
    public async Task<bool> ReloadAsync(CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_stopping.IsCancellationRequested, this);
        if (_callOuts.IsOnThisThread)
            return true;
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
        return await ReadAgainAsync(both.Token).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override bool TryGet(string key, out string? value)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Trial.Of(this) is { } trial ? trial.TryGet(key, out value) : base.TryGet(key, out value);
    }

    /// <inheritdoc/>
    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        ArgumentNullException.ThrowIfNull(earlierKeys);
        return Trial.Of(this) is { } trial
            ? FlagOverrides.Children(parentPath, [.. earlierKeys], trial.Settings, trial.GetChildKeys)
            : FlagOverrides.Children(parentPath, [.. earlierKeys], Data, base.GetChildKeys);
    }

    /// <summary>Describes the selected keys and whether they are required.</summary>
    public override string ToString() =>
        $"{nameof(EtcdConfigurationProvider)} for {string.Join(", ", _source.Selections)} ({(_source.Optional ? "Optional" : "Required")})";

    /// <summary>Ends the watch and the client in the background. The settings stay readable but no longer change.</summary>
    public void Dispose() => _ = _ended.Value;

    /// <summary>As <see cref="Dispose"/>, but waits until the watch and the client have ended.</summary>
    public ValueTask DisposeAsync() => new(_ended.Value);

    internal void UseLogging(ILoggerFactory logging) => _logging.Use(logging);

    /// <summary>The host has stopped, and is about to dispose of the configuration without waiting for its providers.</summary>
    internal Task OnHostStoppedAsync() => Task.WhenAll(StopReportingAsync(), _callOuts.InterruptAsync());

    /// <summary>Whether these are the settings in use.</summary>
    internal bool Uses(IDictionary<string, string?> settings) => settings == Visible.Values;

    /// <summary>The host starts, so its configuration has all sources.</summary>
    internal void OnHostStarting(IConfiguration whole)
    {
        _whole = whole as IConfigurationRoot;
        CheckMerges();
    }

    private void CheckMerges()
    {
        if ((_whole ?? _configuration as IConfigurationRoot) is not { } root)
            return;
        lock (_merges)
            _merges.CheckSources(_state.Settings.Values, [.. root.Providers.TakeWhile(other => other != this)], _whole);
    }

    private Task StopReportingAsync() => _reporter?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    private static string Describe(EtcdConfigurationSource source) => string.Join(
        "\n", source.Selections.Select(s => $"{(s.IsSingle ? "key" : "prefix")} {s.Name} {s.Format} {s.Section}").Prepend(source.KeyDelimiter));

    private async Task EndAsync()
    {
        Telemetry.Remove(this);
        _hostObserver?.Dispose();
        await _stopping.CancelAsync().ConfigureAwait(false);
        if (await _callOuts.InterruptAsync().ConfigureAwait(false))
            await Task.WhenAll(_following ?? Task.CompletedTask, _retrying ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await StopReportingAsync().ConfigureAwait(false);
        await _client.DisposeAsync().ConfigureAwait(false);
    }
}
