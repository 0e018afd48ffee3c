using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Reloading;

/// <summary>The features that take part in a reload. The loop calls them one at a time, and waits for each call.</summary>
/// <param name="Validator">Rejects settings.</param>
/// <param name="Backup">Keeps settings for a start without etcd; null for none.</param>
/// <param name="Observers">Learn of the state.</param>
internal sealed record ReloadPlugins(ISettingsValidator Validator, ISettingsBackup? Backup, IReadOnlyList<IStateObserver> Observers);

/// <summary>The context that the reload loop passes to a plug-in for the duration of a call.</summary>
internal interface IReloadContext
{
    /// <summary>The current state. Read it again after <see cref="CallAsync"/>, because a call that blocks ends the overlay.</summary>
    ReloadState State { get; }

    CancellationToken Cancellation { get; }

    /// <summary>Runs the application's code, which may throw, block or read its configuration. Plug-ins never run it themselves.</summary>
    /// <param name="what">The kind of code, as the start of a sentence.</param>
    /// <param name="code">The code.</param>
    Task<T> CallAsync<T>(string what, Func<T> code);
}

/// <summary>The reload loop's interface to the application, implemented by the configuration provider.</summary>
internal interface IApplication
{
    /// <summary>Whether the application has overwritten a visible setting. The next load undoes that, as it does for a file.</summary>
    bool HasAssignments { get; }

    /// <summary>Makes settings visible.</summary>
    void Show(SettingsSnapshot settings);

    /// <summary>Runs the change listeners.</summary>
    void Notify();

    /// <summary>Runs the application's callback for a failed load, and returns whether to continue.</summary>
    bool Ignores(Exception failure, bool isReload, bool byDefault);
}

/// <summary>Turns stored values into the ones that the application reads. Safe for concurrent use.</summary>
internal interface ISettingsDecoder
{
    /// <param name="mapped">The settings as they are stored.</param>
    /// <param name="stored">For an overlay, the keys without it; otherwise null.</param>
    /// <param name="context">The context.</param>
    /// <exception cref="EtcdConfigurationException">A value cannot be decoded.</exception>
    Task<SettingsSnapshot> DecodeAsync(SettingsSnapshot mapped, StoreView? stored, IReloadContext context);
}

internal interface ISettingsValidator
{
    /// <exception cref="EtcdConfigurationException">The settings must not replace those in use.</exception>
    Task RequireValidAsync(SettingsSnapshot next, IReloadContext context);

    /// <summary>Explains a listener's exception as a failure of the settings; null if the settings did not cause it.</summary>
    EtcdConfigurationException? Explain(Exception listenerFailure, ReloadState state);
}

internal interface ISettingsBackup
{
    /// <summary>Whether the backup has any settings.</summary>
    bool HasSettings { get; }

    /// <summary>Describes what the backup holds; null for nothing.</summary>
    BackupInfo? Describe();

    /// <summary>Builds those settings; null if that fails.</summary>
    Task<SettingsSnapshot?> LoadAsync(IReloadContext context);

    /// <summary>Saves good settings.</summary>
    void Save(SettingsSnapshot settings);
}

/// <param name="Revision">The revision of the settings.</param>
/// <param name="Advice">A sentence for the error if they cannot be built; empty for none.</param>
internal sealed record BackupInfo(long Revision, string Advice);

internal interface IStateObserver
{
    /// <summary>Receives a state once its change listeners have returned or are blocked. It must not block.</summary>
    void OnState(ReloadState state);
}

/// <summary>
/// Temporary changes on top of the stored settings, such as a rollout's candidate. They are never saved. Unless the process started
/// with them, removing them needs neither etcd nor a parser.
/// </summary>
internal interface IOverlay
{
    string Id { get; }

    /// <summary>The keys that it changes.</summary>
    IEnumerable<string> Keys { get; }

    /// <summary>Whether it still applies to these keys.</summary>
    bool Fits(StoreView view);

    /// <summary>Returns the keys with its changes.</summary>
    StoreView ApplyTo(StoreView view);

    /// <exception cref="EtcdConfigurationException">The settings would be invalid.</exception>
    Task<SettingsSnapshot> BuildAsync(StoreView view, IReloadContext context);

    /// <summary>Called just before it becomes visible.</summary>
    void OnShowing();

    /// <summary>Called once it is no longer visible, before the listeners are told.</summary>
    /// <param name="refusal">Why the application cannot use it; null if it was hidden or no longer fits.</param>
    /// <param name="revision">The revision that is in use now.</param>
    void OnEnded(string? refusal, long revision);
}
