using Etcd.Configuration.Composition;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Reporting;
using Etcd.Configuration.Validation;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration;

/// <summary>
/// Provides the settings of one <see cref="EtcdConfigurationSource"/>. Safe for concurrent use.
/// <para>The settings always belong to a single revision. On a change, they are replaced as a whole, then listeners are
/// notified, and the next revision waits until all listeners have returned. So options that are bound on notification, as
/// <c>IOptionsMonitor</c> does, never mix two revisions. Code that reads several settings at other times may see a replacement
/// in between; use <c>IConfigurationRoot.ReadAtOneRevision</c> to prevent that.</para>
/// <para>No new revision is applied while a listener, <see cref="EtcdConfigurationSource.OnLoadException"/>,
/// <see cref="EtcdConfigurationSource.MapName"/>, a validator or a parser runs. A load or reload that they start on their own
/// thread does nothing. They must not wait for one on another thread: that would deadlock. One that blocks for 10 seconds is
/// logged. Only a slow <see cref="EtcdSettingsStore.CheckAsync">check</see> runs such code concurrently with a reload.</para>
/// <para>A failure never clears the settings: the last good ones stay until there are better ones.</para>
/// </summary>
public sealed class EtcdConfigurationProvider : ConfigurationProvider, IDisposable, IAsyncDisposable, IApplication, IProviderMetricsSource, IKeySource
{
    [ThreadStatic]
    private static int _notifications;

    private readonly Lock _data = new();
    private readonly OtherSources _others;
    private readonly Lazy<Task> _ended;
    private long _version;
    private volatile bool _hasAssignments;

    /// <param name="source">The source.</param>
    /// <param name="configuration">The configuration that it is part of.</param>
    /// <param name="previous">The connection of the provider that the source has built before; null for none.</param>
    internal EtcdConfigurationProvider(EtcdConfigurationSource source, IConfigurationBuilder configuration, HostConnection? previous)
    {
        var logging = new BufferingLoggerFactory(source.LoggerFactory);
        HostConnection? predecessor = previous?.IsContinuedIn(configuration) == true ? previous : null;
        _others = new OtherSources(this, source, configuration, logging);
        Components = new ProviderComponents(this, source, _others, predecessor?.Components, logging);
        Host = new HostConnection(Components, _others, logging, predecessor);
        _ended = new Lazy<Task>(EndAsync);
        Telemetry.Add(this);
    }

    /// <summary>The provider's current status.</summary>
    public EtcdConfigurationStatus Status
    {
        get
        {
            ReloadState state = Components.Port.State;
            Exception? blockage = Components.Callbacks.Blockage;
            return new EtcdConfigurationStatus
            {
                State = blockage is not null ? EtcdConfigurationState.Blocked : state.Name,
                Origin = state.Settings.Origin,
                Revision = state.Revision,
                Count = state.Settings.Values.Count,
                RolloutId = state.Overlay?.Source.Id,
                Problem = blockage ?? state.Problem ?? state.RefreshFailure,
                Age = Components.Feed.OldestConfirmation is { } word ? Components.Options.TimeProvider.GetElapsedTime(word) : null,
            };
        }
    }

    string IProviderMetricsSource.Name => Components.Options.Name;

    TimeSpan? IProviderMetricsSource.StaleAfter => Components.StaleAfter;

    bool IApplication.HasAssignments => _hasAssignments;

    internal ProviderComponents Components { get; }

    internal HostConnection Host { get; }

    /// <summary>The <see cref="SettingsVersion"/> of the visible settings; odd while they are replaced.</summary>
    internal long Version => Volatile.Read(ref _version);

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
        value = null;
        if (ProviderSearch.TryRecord(this))
            return false;

        var validationScope = ValidationScope.Of(this);
        bool exists = validationScope?.TryGet(key, out value) == true;
        if (ReadsData(validationScope))
            exists = base.TryGet(key, out value);
        OptionsBinding? binding = OptionsBinding.Current;
        Components.Validator.OnRead(binding, key);
        Components.Reads?.OnRead(key, value, binding, isListener: _notifications > 0);
        return exists;
    }

    /// <inheritdoc/>
    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        ArgumentNullException.ThrowIfNull(earlierKeys);
        long version = Version;
        var validationScope = ValidationScope.Of(this);
        string[] earlier = [.. earlierKeys];
        IEnumerable<string> children = validationScope is null ? [] : FlagOverrides.Children(parentPath, earlier, validationScope.Settings, validationScope.GetChildKeys);
        if (ReadsData(validationScope))
            children = FlagOverrides.Children(parentPath, earlier, Data, base.GetChildKeys);

        OptionsBinding? binding = OptionsBinding.Current;
        Components.Validator.OnRead(binding, parentPath);
        Components.Reads?.OnListed(parentPath, !children.Any(), version, binding, isListener: _notifications > 0);
        return children;
    }

    /// <summary>Overwrites a setting in memory until the next load. The value reaches neither etcd, the last known good file nor a report.</summary>
    public override void Set(string key, string? value)
    {
        ArgumentNullException.ThrowIfNull(key);
        lock (_data)
        {
            if (!_hasAssignments)
                (Data, _hasAssignments) = (new Dictionary<string, string?>(Data, StringComparer.OrdinalIgnoreCase), true);
            Data[key] = value;
        }

        Components.Reads?.OnAssigned(key);
    }

    /// <summary>Describes the selected keys and whether they are required.</summary>
    public override string ToString() =>
        $"{nameof(EtcdConfigurationProvider)} for {string.Join(", ", Components.Options.Selections)} ({(Components.Options.Optional ? "Optional" : "Required")})";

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
        lock (_data)
        {
            return _hasAssignments && Components.Port.State.Overlay is null
                ? stored with { Values = Data.Where(pair => stored.Values.ContainsKey(pair.Key)).ToDictionary(StringComparer.OrdinalIgnoreCase) }
                : stored;
        }
    }

    long IApplication.Show(SettingsSnapshot settings)
    {
        lock (_data)
        {
            Interlocked.Increment(ref _version);
            (Data, _hasAssignments) = (settings.Values, false);
            Volatile.Write(ref _version, SettingsVersion.Next());
            return _version;
        }
    }

    void IApplication.Notify()
    {
        ReloadState state = Components.Port.State;
        using IDisposable? change = Components.Rollouts?.Health?.BeginChange(isCandidate: state.Overlay is not null);
        _notifications++;
        try
        {
            OnReload();
        }
        finally
        {
            _notifications--;
            _others.CheckMerges(state.Settings);
        }
    }

    bool IApplication.Ignores(Exception failure, bool isReload, bool byDefault)
    {
        var context = new EtcdLoadExceptionContext(this, failure, isReload) { Ignore = byDefault };
        Components.Source.OnLoadException?.Invoke(context);
        return context.Ignore;
    }

    string IKeySource.KeyOf(string name) => Components.Port.State.Visible.Keys.GetValueOrDefault(name) ?? Components.Options.Name;

    // A validation of the settings in use must see the values that the application has assigned. Any other settings would discard
    // those.
    private bool ReadsData(ValidationScope? validationScope) => validationScope is null || (_hasAssignments && validationScope.Settings == Components.Port.State.Visible.Values);

    private async Task EndAsync()
    {
        Telemetry.Remove(this);
        Host.Dispose();
        await Components.DisposeAsync().ConfigureAwait(false);
    }
}
