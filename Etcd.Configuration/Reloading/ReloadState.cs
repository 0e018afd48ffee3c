using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Sealing;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// What a provider uses, and how that relates to etcd. Immutable: each event has a method that returns the next state.
/// <para><see cref="Use"/> leads to Current from every state. <see cref="Fail"/> leads to Disconnected or Rejected, <see cref="Suspect"/> to Replaced,
/// and <see cref="BreakOptions"/> to Failing, which only other settings end.</para>
/// </summary>
internal sealed record ReloadState
{
    /// <summary>The settings in use.</summary>
    public SettingsSnapshot Settings { get; private init; } = SettingsSnapshot.Empty();

    /// <summary>The newest revision that is known to have them.</summary>
    public long Revision { get; private init; }

    /// <summary>Their cluster; 0 if unknown.</summary>
    public ulong ClusterId { get; private init; }

    /// <summary>Whether the application may run: the first load has succeeded, or its failure was let pass.</summary>
    public bool IsLoaded { get; private init; }

    /// <summary>The latest reason why the settings may differ from etcd's: one of the three below, or an outage.</summary>
    public Exception? Problem { get; private init; }

    /// <summary>Why the newest revision is not in use.</summary>
    public EtcdConfigurationException? Rejection { get; private init; }

    /// <summary>Why the application's options fail with the settings in use.</summary>
    public EtcdConfigurationException? OptionsFailure { get; private init; }

    /// <summary>Why some parsed values are older than the refresh interval. It does not depend on etcd.</summary>
    public EtcdConfigurationException? RefreshFailure { get; private init; }

    /// <summary>Why the store may have been replaced by another one.</summary>
    public Exception? Replacement { get; private init; }

    /// <summary>The latest settings that no listener's options threw on.</summary>
    public SettingsSnapshot LastAccepted { get; private init; } = SettingsSnapshot.Empty();

    /// <summary>The newest keys that were read; null if they must be read again. They are those of the settings unless there is a rejection.</summary>
    public StoreView? View { get; private init; }

    public HostLink Host { get; private init; } = new(IsAwaited: false);

    /// <summary>A rollout's candidate. It never replaces <see cref="Settings"/>, so it cannot be saved, and going back needs neither etcd nor a parser.</summary>
    public Attempt? Attempt { get; private init; }

    public Attempt? Running => Attempt is { Phase: AttemptPhase.Running } ? Attempt : null;

    /// <summary>What the application reads.</summary>
    public SettingsSnapshot Visible => Running?.Settings ?? Settings;

    public IEnumerable<OpenedValue> Opened => Settings.Opened.Concat(Attempt?.Settings?.Opened ?? []);

    public string[] UsedKeyIds() => [.. Opened.Select(static value => value.KeyId).Distinct()];

    public bool IsFromEtcd => Settings.Origin == EtcdConfigurationOrigin.Etcd;

    public EtcdConfigurationState Name => !IsLoaded ? EtcdConfigurationState.Starting
        : Problem is null ? (RefreshFailure is null ? EtcdConfigurationState.Current : EtcdConfigurationState.Disconnected)
        : Replacement is not null ? EtcdConfigurationState.Replaced
        : Problem == OptionsFailure ? EtcdConfigurationState.Failing
        : Problem == Rejection ? EtcdConfigurationState.Rejected
        : EtcdConfigurationState.Disconnected;

    public ReloadState See(StoreView? view) => this with { View = view };

    public ReloadState Link(HostLink host) => this with { Host = host };

    public ReloadState Try(Attempt? attempt) => this with { Attempt = attempt };

    /// <summary>Other settings become visible: those of a new revision, or earlier ones as a fallback.</summary>
    public ReloadState Show(SettingsSnapshot settings) => this with { Settings = settings, Revision = settings.Revision, OptionsFailure = null, Problem = null };

    /// <summary>The settings in use are those built from this view, though other keys may supply them now.</summary>
    public ReloadState Use(StoreView view, SettingsSnapshot built) => this with
    {
        Settings = Settings with { View = view, Keys = built.Keys, Stored = built.Stored, Winners = built.Winners, Opened = built.Opened },
        IsLoaded = true,
        Revision = view.Revision,
        ClusterId = view.ClusterId,
        Rejection = null,
        Replacement = null,
        Problem = OptionsFailure,
    };

    /// <summary>The parsers give other values for the same keys. That says nothing about etcd.</summary>
    public ReloadState Refresh(SettingsSnapshot settings) =>
        this with { Settings = settings, OptionsFailure = null, Problem = Problem == OptionsFailure ? Rejection : Problem };

    public ReloadState EndRefresh(EtcdConfigurationException? failure) => this with { RefreshFailure = failure };

    /// <summary>All listeners have taken the settings.</summary>
    public ReloadState Accept() => this with { LastAccepted = Settings };

    public ReloadState BreakOptions(EtcdConfigurationException failure) => this with { OptionsFailure = failure, Problem = failure };

    /// <summary>A load has failed, and the application continues.</summary>
    public ReloadState Fail(Exception failure) => this with { IsLoaded = true, Problem = failure, Rejection = failure as EtcdConfigurationException ?? Rejection };

    /// <summary>etcd responds again after an outage.</summary>
    public ReloadState Reach() => this with { Problem = Rejection ?? OptionsFailure };

    /// <summary>Nothing has changed up to a revision.</summary>
    public ReloadState Confirm(long revision) => IsFromEtcd && Problem is null ? this with { Revision = revision } : this;

    public ReloadState Suspect(Exception replacement) => this with { Replacement = replacement, Problem = replacement };
}
