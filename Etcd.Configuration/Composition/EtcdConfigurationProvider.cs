using Etcd.Configuration.Composition;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Reporting;
using Etcd.Configuration.Tracking;
using Etcd.Configuration.Validation;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration;

/// <summary>
/// Provides the settings of one <see cref="EtcdConfigurationSource"/>. Safe for concurrent use.
/// <para>The settings always belong to a single revision. On a change, they are replaced as a whole, then listeners are
/// notified, and the next change waits until all listeners have returned. Revisions that arrive meanwhile become one change. With the
/// host's registration, each options object is bound at one revision. Other code that reads several settings may see a replacement
/// in between; use <c>IConfigurationRoot.ReadAtOneRevision</c> to prevent that.</para>
/// <para>No new revision is applied while a listener, <see cref="EtcdConfigurationSource.OnLoadException"/>,
/// <see cref="EtcdConfigurationSource.MapName"/>, a validator or a parser runs. A load or reload that they start on their own
/// thread does nothing. They must not wait for one on another thread: that would deadlock. One that blocks for 10 seconds is
/// logged. Only a slow <see cref="EtcdSettingsStore.CheckAsync">check</see> runs such code concurrently with a reload.</para>
/// <para>A failure never clears the settings: the last good ones stay until there are better ones.</para>
/// </summary>
public sealed class EtcdConfigurationProvider : ConfigurationProvider, IDisposable, IAsyncDisposable, IApplication, IProviderMetricsSource, IKeySource
{
    private readonly Lock _gate = new();
    private readonly BufferingLoggerFactory _logging;
    private readonly OtherSources _others;
    private readonly ItemAliases _aliases;
    private readonly Lazy<Task> _ended;
    private volatile SettingsLookup _shown = new(SettingsSnapshot.Empty());
    private volatile bool _hasAssignments;
    private bool _isLoaded;
    private bool _isConnected;

    /// <param name="source">The source.</param>
    /// <param name="configuration">The configuration that it is part of.</param>
    /// <param name="position">Its index among that configuration's sources; -1 if another source wraps it.</param>
    internal EtcdConfigurationProvider(EtcdConfigurationSource source, IConfigurationBuilder configuration, int position)
    {
        _logging = new BufferingLoggerFactory(source.LoggerFactory);
        _others = new OtherSources(this, configuration, _logging);
        _aliases = new(new string('0', 1 + configuration.Sources.Take(position).OfType<EtcdConfigurationSource>().Count()), _others.NeedsAlias);
        Components = new ProviderComponents(this, source, _others, _logging);
        _ended = new Lazy<Task>(EndAsync);
        if (source is { Registration: null, LoggerFactory: null })
            HostLogging.Await(this);
        Telemetry.Add(this);
    }

    /// <summary>The provider's current status.</summary>
    public EtcdConfigurationStatus Status
    {
        get
        {
            ReloadState state = Components.Port.State;
            Exception? blockage = Components.Callbacks.Blockage;
            long? behindSince = state.Name == EtcdConfigurationState.Current ? Components.Backlog.BehindSince : null;
            return new EtcdConfigurationStatus
            {
                State = blockage is not null ? EtcdConfigurationState.Blocked : behindSince is not null ? EtcdConfigurationState.Behind : state.Name,
                Origin = state.Settings.Origin,
                Revision = state.Revision,
                Count = state.Settings.Values.Count,
                RolloutId = state.Overlay?.Source.Id ?? state.Settings.InitialOverlayId,
                Problem = blockage ?? state.Problem ?? state.RefreshFailure,
                Age = (behindSince ?? Components.Feed.OldestConfirmation) is { } time ? Components.Options.TimeProvider.GetElapsedTime(time) : null,
            };
        }
    }

    string IProviderMetricsSource.Name => Components.Options.Name;

    TimeSpan? IProviderMetricsSource.StaleAfter => Components.StaleAfter;

    bool IApplication.HasAssignments => _hasAssignments;

    internal ProviderComponents Components { get; }

    // Once the host has its provider, what the source's other providers show no longer matters.
    private ReadTracker? Reads => Components.Source.Registration is { } source && (source.Connected ?? this) == this ? source.Reads : null;

    /// <summary>
    /// Loads the settings and blocks until they are there. Then starts to follow changes if <see cref="EtcdConfigurationSource.ReloadOnChange"/> is
    /// set.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">The settings could not be loaded, and there is no fallback.</exception>
    public override void Load()
    {
        ObjectDisposedException.ThrowIf(Components.Stopping.IsCancellationRequested, this);
        if (Components.Callbacks.IsOnThisThread)
            return;
        // Configuration loads synchronously, so the caller must block. The work runs on the thread pool and never needs the caller: neither its
        // synchronization context, which is blocked meanwhile, nor a lock that it holds. If the caller is itself a pool thread, the runtime adds a
        // thread while this wait lasts, so that many concurrent loads do not starve each other.
        Task<bool> loading = Task.Run(() => Components.LoadAsync(Telemetry.Load, Components.Stopping));
        Components.Source.TimeProvider.Control?.BeforeBlocking(loading);
        loading.GetAwaiter().GetResult();
        ReadScope.Unpin();
        lock (_gate)
        {
            // What the first load ends with is what the application starts with.
            if (!_isLoaded)
                (_isLoaded, _shown) = (true, new(_shown.Settings, Reads?.Changes.Add(_shown.Settings) ?? 0));
        }
    }

    /// <summary>
    /// Reloads the settings now, whether or not changes are followed. A failure is reported like that of any load and leaves the settings unchanged.
    /// </summary>
    /// <returns>Whether the settings now match etcd. If a listener or parser calls this method, it does nothing and returns true.</returns>
    public async Task<bool> ReloadAsync(CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(Components.Stopping.IsCancellationRequested, this);
        if (Components.Callbacks.IsOnThisThread)
            return true;
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Components.Stopping);
        return await Components.LoadAsync(Telemetry.Reload, both.Token).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override bool TryGet(string key, out string? value)
    {
        ArgumentNullException.ThrowIfNull(key);
        SettingsLookup settings = Resolve(out ValidationScope? validation, out ReadScope? scope);
        string name = _aliases.Resolve(key, settings);
        // Under an alias, there is nothing to hide.
        bool exists = settings.TryGet(name, out value) && (name == key || settings.Settings.Values.ContainsKey(name));
        validation?.OnRead(name);
        TrackerFor(scope)?.OnRead(scope?.Reader, name, value, VersionOf(settings));
        return exists;
    }

    /// <inheritdoc/>
    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        ArgumentNullException.ThrowIfNull(earlierKeys);
        string[] earlier = [.. earlierKeys];
        SettingsLookup settings = Resolve(out ValidationScope? validation, out ReadScope? scope);
        string? section = parentPath is null ? null : _aliases.Resolve(parentPath, settings);
        // Under an alias, or when another provider looks at this one, the earlier keys are not those of the section.
        bool hasAllEarlier = section == parentPath && scope?.Reader != SettingReader.Provider;
        List<string> children = settings.GetChildKeys(earlier, section, hasAllEarlier);
        validation?.OnListed(section);
        if (section is not null)
        {
            _aliases.Apply(children, earlier, section, settings);
            TrackerFor(scope)?.OnListed(scope?.Reader, section, children.Count == 0, VersionOf(settings));
        }

        children.Sort(ConfigurationKeyComparer.Instance);
        return children;
    }

    /// <summary>Overwrites a setting in memory until the next load. The value reaches neither etcd, the last known good file nor a report.</summary>
    public override void Set(string key, string? value)
    {
        ArgumentNullException.ThrowIfNull(key);
        lock (_gate)
        {
            key = _aliases.Resolve(key, _shown);
            SettingsSnapshot before = _shown.Settings;
            Data = new Dictionary<string, string?>(before.Values, StringComparer.OrdinalIgnoreCase) { [key] = value };
            (_shown, _hasAssignments) = (new(before with { Values = Data, Index = before.Index.With([key], Data) }, _shown.Version), true);
        }

        ReadScope.Unpin();
        Reads?.Changes.OnAssigned(key);
        Components.Reporter?.Refresh();
    }

    /// <summary>Describes the selected keys and whether they are required.</summary>
    public override string ToString() =>
        $"{nameof(EtcdConfigurationProvider)} for {string.Join(", ", Components.Options.Selections)} "
            + $"({(Components.Options.Optional ? "Optional" : "Required")})";

    /// <summary>Ends the watch and the client in the background. The settings stay readable but no longer change.</summary>
    public void Dispose() => _ = _ended.Value;

    /// <summary>As <see cref="Dispose"/>, but waits until the watch and the client have ended.</summary>
    public ValueTask DisposeAsync() => new(_ended.Value);

    /// <summary>
    /// Returns the settings with the values that the application has assigned in code. Only names that exist in etcd are included,
    /// so that messages never mention any other name.
    /// </summary>
    internal SettingsSnapshot WithAssignments(SettingsSnapshot stored)
    {
        lock (_gate)
        {
            return _hasAssignments && Components.Port.State.Overlay is null
                ? stored with { Values = Data.Where(pair => stored.Values.ContainsKey(pair.Key)).ToDictionary(StringComparer.OrdinalIgnoreCase) }
                : stored;
        }
    }

    /// <summary>Takes the host's log, and its configuration, which has the later sources too.</summary>
    internal void Connect(ILoggerFactory logging, IConfiguration whole)
    {
        _logging.Use(logging);
        _others.Complete(whole);
        if (Components is { Source.Registration: null, Backup: not null } && !Interlocked.Exchange(ref _isConnected, true))
            ConfigurationLog.SavesUnvalidated(logging.CreateLogger<EtcdConfigurationProvider>());
    }

    /// <summary>Called when the host starts, at which point its configuration has all its sources.</summary>
    internal void CheckMerges() => _others.CheckMerges(Components.Port.State.Settings, haveSourcesChanged: true);

    void IApplication.Show(SettingsSnapshot settings)
    {
        lock (_gate)
            (_shown, Data, _hasAssignments) = (new(settings, _isLoaded ? Reads?.Changes.Add(settings) ?? 0 : 0), settings.Values, false);
    }

    void IApplication.Notify()
    {
        ReloadState state = Components.Port.State;
        using IDisposable? change = Components.Rollouts?.Health?.BeginChange(isCandidate: state.Overlay is not null);
        try
        {
            OnReload();
        }
        finally
        {
            _others.CheckMerges(state.Settings, haveSourcesChanged: false);
        }
    }

    bool IApplication.Ignores(Exception failure, bool isReload, bool byDefault)
    {
        var context = new EtcdLoadExceptionContext(this, failure, isReload) { Ignore = byDefault };
        Components.Source.OnLoadException?.Invoke(context);
        return context.Ignore;
    }

    string IKeySource.KeyOf(string name) => Components.Port.State.Visible.KeyOf(name) ?? Components.Options.Name;

    private SettingsLookup Resolve(out ValidationScope? validation, out ReadScope? scope)
    {
        (validation, scope) = (ValidationScope.Of(this), ReadScope.Current);

        // A validation of the settings in use must see the values that the application has assigned. Any other settings would discard those.
        if (validation is not null && !(_hasAssignments && validation.Candidate.Settings.Values == Components.Port.State.Visible.Values))
            return validation.Candidate;
        return scope?.Pin(this, _shown, Reads) ?? _shown;
    }

    // Validation is not a read, but it shows which names a type of options has.
    private ReadTracker? TrackerFor(ReadScope? scope) => ValidationScope.IsRunning && scope?.Reader?.Kind != ReaderKind.Validation ? null : Reads;

    // A candidate has no version.
    private static long VersionOf(SettingsLookup settings) => Math.Max(settings.Version, 1);

    private async Task EndAsync()
    {
        Telemetry.Remove(this);
        HostLogging.StopAwaiting(this);
        await Components.DisposeAsync().ConfigureAwait(false);
    }
}
