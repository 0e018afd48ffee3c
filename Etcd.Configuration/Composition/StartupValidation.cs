using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Validation;

namespace Etcd.Configuration.Composition;

/// <summary>Checks the first settings against the host's options while the host is built, and falls back to earlier ones if they fail.</summary>
internal sealed class StartupValidation(ProviderComponents components, IApplication application, OptionsCheck check)
{
    private readonly SettingsValidator _validator = components.Validator;
    private EtcdConfigurationException? _refusal;

    /// <summary>Replaces the loaded settings with the last good ones if the options fail with them.</summary>
    /// <returns>Whether the settings were replaced.</returns>
    public bool FallBackIfInvalid() => components.Examine(async context =>
        (await FindFallbackAsync(context).ConfigureAwait(false)).Fallback is { } fallback ? new ExamineResult(IsProvisional: true, fallback) : null);

    /// <summary>Confirms the loaded settings, and checks every later revision before it becomes visible.</summary>
    /// <returns>Whether the settings were replaced.</returns>
    /// <exception cref="EtcdConfigurationException">The loaded settings are invalid, and there is no fallback.</exception>
    public bool StartValidating()
    {
        bool isReplaced = components.Examine(ConfirmAsync);
        return _refusal is null ? isReplaced : throw _refusal;
    }

    private async Task<ExamineResult?> ConfirmAsync(IReloadContext context)
    {
        var none = SettingsSnapshot.Empty();
        (IReadOnlyList<OptionsFailure> failures, (SettingsSnapshot, EtcdConfigurationException)? fallback) =
            await FindFallbackAsync(context).ConfigureAwait(false);

        if (context.State.InitialOverlay is { } initial && await BlameCandidateAsync(failures, context).ConfigureAwait(false) is { } cause)
        {
            _refusal = await components.RefuseStartAsync(initial.Id, cause).ConfigureAwait(false);
            return new ExamineResult(IsProvisional: true);
        }

        // Advisory failures are only logged, because an application that already runs with them must still be able to start.
        IEnumerable<OptionsFailure> advisory = failures.Where(static f => f is { IsAdvisory: true, InvolvesEtcd: true });
        foreach (string advice in advisory.Select(f => f.Describe(none).Message).Distinct())
            ConfigurationLog.StartsInSpiteOf(components.Log, advice);

        if (await _validator.BlameAsync(check, [.. failures.Where(static f => !f.IsAdvisory)], none, context).ConfigureAwait(false) is { } invalid)
        {
            bool IsIgnored() => application.Ignores(invalid, isReload: false, byDefault: false);
            if (!await context.CallAsync("OnLoadException", IsIgnored).ConfigureAwait(false))
            {
                // The provider may live on, and must then neither save nor report.
                _refusal = invalid;
                return new ExamineResult(IsProvisional: true);
            }

            fallback = (none, invalid);
        }

        _validator.Check = check;
        return new ExamineResult(IsProvisional: false, fallback);
    }

    // A candidate is a change, so unlike stored settings it is also refused for the advisory failures that it causes.
    private async Task<EtcdConfigurationException?> BlameCandidateAsync(IReadOnlyList<OptionsFailure> failures, IReloadContext context) =>
        failures.Count == 0 ? null
        : await _validator.BlameAsync(
            check, failures, await components.Earlier.BuildStoredAsync(context).ConfigureAwait(false), context).ConfigureAwait(false);

    private async Task<Outcome> FindFallbackAsync(IReloadContext context)
    {
        IReadOnlyList<OptionsFailure> failures = await _validator.RunAsync(check, context.State.Settings, null, context).ConfigureAwait(false);

        // An instance that starts with a candidate proves that candidate, or does not start.
        if (context.State.InitialOverlay is not null)
            return new(failures, null);

        OptionsFailure[] fatal = [.. failures.Where(static f => !f.IsAdvisory)];
        Outcome? found = null;

        // When falling back from a fatal failure, advisory failures of the earlier settings are acceptable.
        if (fatal.Length > 0)
        {
            found = await SearchAsync(fatal, mayBeEmpty: true, context, left =>
                left.Count(static f => !f.IsAdvisory) < fatal.Length && !left.Any(static f => !f.IsAdvisory && f.InvolvesEtcd)).ConfigureAwait(false);
        }

        // The application can run with advisory failures, so a fallback from them must not be worse in any way.
        if (found is null && !fatal.Any(static f => f.InvolvesEtcd) && failures.Any(static f => f.IsAdvisory && f.InvolvesEtcd))
        {
            found = await SearchAsync([.. failures.Where(static f => f.IsAdvisory)], mayBeEmpty: false, context, left =>
                left.All(f => f.IsAdvisory ? !f.InvolvesEtcd : fatal.Any(f.IsSameAs))).ConfigureAwait(false);
        }

        return found ?? new(failures, null);
    }

    private async Task<Outcome?> SearchAsync(
        OptionsFailure[] failures, bool mayBeEmpty, IReloadContext context, Func<IReadOnlyList<OptionsFailure>, bool> isGoodEnough)
    {
        await foreach (SettingsSnapshot earlier in components.Earlier.ListAsync(context.State.View, mayBeEmpty, context).ConfigureAwait(false))
        {
            IReadOnlyList<OptionsFailure> left = await _validator.RunAsync(check, earlier, null, context).ConfigureAwait(false);
            if ((mayBeEmpty || earlier.Values.Count != 0) && isGoodEnough(left)
                && failures.FirstOrDefault(f => f.IsCausedByChange(earlier, left)) is { } cause)
            {
                return new(left, (earlier, cause.Describe(earlier)));
            }
        }

        return null;
    }

    /// <param name="Failures">The failures of the settings to use.</param>
    /// <param name="Fallback">Those settings, if they are earlier ones, and the reason.</param>
    private sealed record Outcome(IReadOnlyList<OptionsFailure> Failures, (SettingsSnapshot, EtcdConfigurationException)? Fallback);
}
