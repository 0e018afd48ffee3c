using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Files;
using Etcd.Configuration.Flags;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Reporting;
using Etcd.Configuration.Validation;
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
/// wait for one on another thread: that would deadlock.</para>
/// <para>A failure never clears the settings: the last good ones stay until there are better ones.</para>
/// </summary>
public sealed partial class EtcdConfigurationProvider : ConfigurationProvider, IDisposable, IAsyncDisposable
{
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
    private readonly OutageLog _outage;
    private readonly CancellationTokenSource _stopping = new();

    private readonly Lazy<Task> _ended;

    // Held while settings are read, replaced and announced. It guards the fields below.
    private readonly SemaphoreSlim _gate = new(1, 1);
    private StoreView? _view;
    private Task? _following;
    private Task? _retrying;
    private volatile SettingsSnapshot _settings = SettingsSnapshot.Empty();

    // With validation, a revision is checked before it is used; otherwise only before it is saved.
    private OptionsCheck? _checkBeforeUse;
    private OptionsCheck? _checkBeforeSave;

    // While set, the loaded settings are neither saved as good nor reported as applied.
    private bool _awaitsHost;

    // The latest settings that no listener's options threw on.
    private SettingsSnapshot _lastAccepted = SettingsSnapshot.Empty();

    // Why the view is not in use, and why the options failed with settings that are.
    private EtcdConfigurationException? _rejection;
    private EtcdConfigurationException? _optionsFailure;

    // The cluster of the current settings, and the reason to suspect that the store was replaced.
    private ulong _clusterId;
    private Exception? _replacement;
    private bool _loaded;
    private volatile int _failures;
    private volatile EtcdConfigurationStatus _status = new();
    private long _version;
    private int _notifyingThread;

    internal EtcdConfigurationProvider(EtcdConfigurationSource source, IConfigurationBuilder configuration)
    {
        _source = source;
        _logging = new LateLoggerFactory(source.LoggerFactory);
        _log = _logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory);
        _outage = new OutageLog(_log);
        _configuration = configuration;
        _selections = source.SelectKeys();
        EtcdRange[] roots = Roots.Of(_selections);
        _client = source.CreateClient(_logging);
        _reader = new StoreReader(_client, roots, source.LoadTimeout, source.TimeProvider);
        _feed = new ChangeFeed(_client, roots, source.StaleAfter, source.TimeProvider);
        _builder = new SettingsBuilder(_selections, source.MapName, _log);
        if (source.LastKnownGoodFile is { } path)
            _file = new LastKnownGoodFile(path, Describe(source), source.TimeProvider, _log);
        _hostObserver = _file is null || source.HasHost ? null : HostObserver.Start();
        _awaitsHost = source.HasHost;
        if (source.ReportAs is not null)
            _reporter = new StatusReporter(_client, source, _log);
        _ended = new Lazy<Task>(EndAsync);
        Telemetry.Add(this);
    }

    /// <summary>The provider's current status.</summary>
    public EtcdConfigurationStatus Status
    {
        get
        {
            EtcdConfigurationStatus status = _status;
            return _feed.OldestWord is { } word ? status with { Age = _source.TimeProvider.GetElapsedTime(word) } : status;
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
        if (IsNotifying)
            return;
        // Configuration loads synchronously, so the caller must block. The work runs on the thread pool and never needs the caller: neither its
        // synchronization context, which is blocked meanwhile, nor a lock that it holds. If the caller is itself a pool thread, the runtime adds a
        // thread while this wait lasts, so that many concurrent loads do not starve each other.
        Task.Run(() => LoadAsync(_stopping.Token)).GetAwaiter().GetResult();
    }

    /// <summary>
    /// Reloads the settings now, whether or not changes are followed. A failure is reported like that of any load and leaves the settings unchanged.
    /// </summary>
    /// <returns>Whether the settings now match etcd. If a listener or parser calls this method, it does nothing and returns true.</returns>
    public async Task<bool> ReloadAsync(CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_stopping.IsCancellationRequested, this);
        if (IsNotifying)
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

    internal Task StopReportingAsync() => _reporter?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    // True inside a callback that runs under the gate on this thread: waiting for the gate would deadlock, and a listener already sees the new
    // settings.
    private bool IsNotifying => Volatile.Read(ref _notifyingThread) == Environment.CurrentManagedThreadId;

    private static string Describe(EtcdConfigurationSource source) => string.Join(
        "\n", source.Selections.Select(s => $"{(s.IsSingle ? "key" : "prefix")} {s.Name} {s.Format} {s.Section}").Prepend(source.KeyDelimiter));

    private async Task EndAsync()
    {
        Telemetry.Remove(this);
        _hostObserver?.Dispose();
        await _stopping.CancelAsync().ConfigureAwait(false);
        await (_following ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (_retrying ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await StopReportingAsync().ConfigureAwait(false);
        await _client.DisposeAsync().ConfigureAwait(false);
    }
}
