using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// The state of a provider: the settings in use, and how they relate to etcd. Immutable.
/// <para><see cref="Use"/> leads to Current from every state. <see cref="Fail"/> leads to Disconnected or Rejected, and
/// <see cref="SuspectReplacement"/> to Replaced. <see cref="WithOptionsFailure"/> leads to Failing, which ends only when the settings
/// change.</para>
/// </summary>
internal sealed record ReloadState
{
    /// <summary>The stored settings that are in use, with the changes of an <see cref="InitialOverlay"/>.</summary>
    public SettingsSnapshot Settings { get; private init; } = SettingsSnapshot.Empty();

    /// <summary>The newest revision that is known to have these settings.</summary>
    public long Revision { get; private init; }

    /// <summary>The cluster that the settings come from; 0 if unknown.</summary>
    public ulong ClusterId { get; private init; }

    /// <summary>Whether the application may run: the first load has succeeded, or its failure was ignored.</summary>
    public bool IsLoaded { get; private init; }

    /// <summary>Whether the settings still await the host's validation. Until then, they are neither saved nor reported.</summary>
    public bool IsProvisional { get; init; }

    /// <summary>The latest reason why the settings may differ from etcd's: one of the three below, or an outage.</summary>
    public Exception? Problem { get; private init; }

    /// <summary>Why the newest revision is not in use.</summary>
    public EtcdConfigurationException? Rejection { get; private init; }

    /// <summary>Why the application's options fail with the settings in use.</summary>
    public EtcdConfigurationException? OptionsFailure { get; private init; }

    /// <summary>Why the store may have been replaced by another one.</summary>
    public Exception? Replacement { get; private init; }

    /// <summary>Why some parsed values are older than the refresh interval. It does not depend on etcd.</summary>
    public EtcdConfigurationException? RefreshFailure { get; init; }

    /// <summary>The latest settings for which no change listener threw an options exception.</summary>
    public SettingsSnapshot LastAccepted { get; init; } = SettingsSnapshot.Empty();

    /// <summary>Whether a listener threw when it was told of the latest change.</summary>
    public bool HasFailedListener { get; init; }

    /// <summary>
    /// The newest keys that were read; null if they must be read again. The settings were built from them, unless they were
    /// rejected.
    /// </summary>
    public StoreView? View { get; init; }

    /// <summary>The visible overlay, if any, and the settings with it.</summary>
    public ShownOverlay? Overlay { get; init; }

    /// <summary>
    /// The overlay that the process started with, until it ends. It is part of <see cref="Settings"/>, because a new version of the
    /// application may be unable to use the stored settings alone.
    /// </summary>
    public IOverlay? InitialOverlay { get; init; }

    /// <summary>What the application reads.</summary>
    public SettingsSnapshot Visible => Overlay?.Settings ?? Settings;

    public bool IsFromEtcd => Settings.Origin == EtcdConfigurationOrigin.Etcd;

    public EtcdConfigurationState Name => !IsLoaded ? EtcdConfigurationState.Starting
        : Problem is null ? (RefreshFailure is null ? EtcdConfigurationState.Current : EtcdConfigurationState.Disconnected)
        : Replacement is not null ? EtcdConfigurationState.Replaced
        : Problem == OptionsFailure ? EtcdConfigurationState.Failing
        : Problem == Rejection ? EtcdConfigurationState.Rejected
        : EtcdConfigurationState.Disconnected;

    /// <summary>Other settings become visible: those of a new revision, or earlier ones as a fallback.</summary>
    public ReloadState Show(SettingsSnapshot settings) =>
        this with { Settings = settings, Revision = settings.Revision, OptionsFailure = null, Problem = null };

    /// <summary>Accepts a view whose settings have the same values as those in use, although other keys may supply them now.</summary>
    public ReloadState Use(StoreView view, SettingsSnapshot built) => this with
    {
        Settings = built with { Revision = Settings.Revision, Values = Settings.Values },
        IsLoaded = true,
        Revision = view.Revision,
        ClusterId = view.ClusterId,
        Rejection = null,
        Replacement = null,
        Problem = OptionsFailure,
    };

    /// <summary>Applies new parser results for the same keys. That says nothing about the connection to etcd.</summary>
    public ReloadState Refresh(SettingsSnapshot settings) =>
        this with { Settings = settings, OptionsFailure = null, Problem = Problem == OptionsFailure ? Rejection : Problem };

    public ReloadState WithOptionsFailure(EtcdConfigurationException failure) => this with { OptionsFailure = failure, Problem = failure };

    /// <summary>A load has failed, and the application continues.</summary>
    public ReloadState Fail(Exception failure) =>
        this with { IsLoaded = true, Problem = failure, Rejection = failure as EtcdConfigurationException ?? Rejection };

    /// <summary>etcd responds, which ends an outage. With a revision, nothing has changed up to it.</summary>
    public ReloadState Confirm(long? revision)
    {
        Exception? problem = IsFromEtcd && Problem is not null && LoadFailures.IsOutage(Problem) ? Rejection ?? OptionsFailure : Problem;
        return revision is { } known && known > View?.Revision
            ? this with { Problem = problem, View = View.At(known), Revision = IsFromEtcd && problem is null ? known : Revision }
            : this with { Problem = problem };
    }

    public ReloadState SuspectReplacement(Exception replacement) => this with { Replacement = replacement, Problem = replacement };

    /// <summary>
    /// A store that replaced another one (wiped, restored, or a different cluster) may still be filling up, or may be the wrong one. Its settings are
    /// used only once it has every setting that is in use, so that a replaced cluster takes nothing away from the application.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">A setting is missing.</exception>
    public void RequireComplete(SettingsSnapshot next)
    {
        if (Replacement is not null && Settings.Values.Keys.FirstOrDefault(name => !next.Values.ContainsKey(name)) is { } missing)
        {
            throw new EtcdConfigurationException(
                $"{Replacement.Message} The new data has no '{missing}', so the settings stay as they were.", Replacement);
        }
    }
}

internal sealed record ShownOverlay(IOverlay Source, SettingsSnapshot Settings);
