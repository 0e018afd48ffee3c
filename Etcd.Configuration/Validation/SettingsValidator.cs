using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Tracking;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>
/// Returns the options that fail if a provider has the candidate's settings. It checks the host's usual options and those in
/// <paramref name="further"/>.
/// </summary>
internal delegate IReadOnlyList<OptionsFailure> OptionsCheck(IConfigurationProvider provider, SettingsSnapshot candidate, OptionsName[] further);

/// <summary>
/// Validates one provider's settings by comparing which of the host's options fail with them and which fail with earlier
/// settings.
/// </summary>
/// <param name="provider">The provider.</param>
/// <param name="withAssignments">Returns the settings in use with the values that the application has assigned to them.</param>
/// <param name="reads">The application's reads; null for a plain provider, which is not validated.</param>
internal sealed class SettingsValidator(IConfigurationProvider provider, Func<SettingsSnapshot, SettingsSnapshot> withAssignments, ReadTracker? reads)
    : ISettingsValidator
{
    /// <summary>Checks a revision before it becomes visible. Null until the host is built.</summary>
    public OptionsCheck? Check { get; set; }

    public async Task RequireValidAsync(SettingsSnapshot next, IReloadContext context)
    {
        if (Check is not { } check)
            return;

        SettingsSnapshot current = context.State.Settings;
        IReadOnlyList<OptionsFailure> failures = await RunAsync(check, next, current, context).ConfigureAwait(false);
        if (await BlameAsync(check, failures, current, context).ConfigureAwait(false) is { } invalid)
            throw invalid;
    }

    // IOptionsMonitor binds options in its change listener, so a listener's exception may come from invalid settings.
    public EtcdConfigurationException? Explain(Exception listenerFailure, ReloadState state)
    {
        if (new AggregateException(listenerFailure).Flatten().InnerExceptions.FirstOrDefault(ValidationMessages.IsFromOptions) is not { } thrown)
            return null;
        string rule = ValidationMessages.Describe(thrown, []);
        return state.Settings.DiffersFrom(state.LastAccepted)
            ? new OptionsFailure("the application's options", thrown, rule, state.Settings, static _ => true).Describe(state.LastAccepted)
            : new($"The settings are not valid for the application's options: {rule}");
    }

    /// <summary>
    /// Returns the failures with some settings. With a baseline, it also checks all options that were seen reading what has changed.
    /// </summary>
    public async Task<IReadOnlyList<OptionsFailure>> RunAsync(
        OptionsCheck check, SettingsSnapshot settings, SettingsSnapshot? baseline, IReloadContext context)
    {
        OptionsName[] further = baseline is null ? [] : reads!.OptionsThatRead(settings.ChangedSince(BaselineOf(baseline, context)));
        return await context.CallAsync("A validator", () => check(provider, settings, further)).ConfigureAwait(false);
    }

    /// <summary>Describes the first failure that the change from a baseline causes; see <see cref="OptionsFailure.IsCausedByChange"/>.</summary>
    public async Task<EtcdConfigurationException?> BlameAsync(
        OptionsCheck check, IReadOnlyList<OptionsFailure> failures, SettingsSnapshot earlier, IReloadContext context)
    {
        SettingsSnapshot baseline = BaselineOf(earlier, context);

        // Options that have read a changed setting are blamed without checking the baseline.
        OptionsFailure? blamed = failures.FirstOrDefault(f => !f.IsIncidental && f.ReadsChangeFrom(baseline));
        if (blamed is null && failures.Count > 0)
        {
            OptionsName[] further = [.. failures.Where(static f => f.IsIncidental).Select(static f => f.Instance!).Distinct()];
            IReadOnlyList<OptionsFailure> before =
                await context.CallAsync("A validator", () => check(provider, earlier, further)).ConfigureAwait(false);
            blamed = failures.FirstOrDefault(f => f.IsCausedByChange(baseline, before));
        }

        return blamed?.Describe(baseline);
    }

    // New settings discard the values that the application has assigned in code, which counts as a change too.
    private SettingsSnapshot BaselineOf(SettingsSnapshot earlier, IReloadContext context) =>
        ReferenceEquals(earlier, context.State.Settings) ? withAssignments(earlier) : earlier;
}
