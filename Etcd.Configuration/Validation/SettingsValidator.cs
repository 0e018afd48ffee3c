using System.Collections.Concurrent;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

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
/// <param name="findsFailures">Whether to look for options that fail with the settings in use, although no listener has thrown.</param>
/// <param name="log">The log.</param>
internal sealed class SettingsValidator(
    IConfigurationProvider provider, Func<SettingsSnapshot, SettingsSnapshot> withAssignments, bool findsFailures, ILogger log) : ISettingsValidator
{
    // Applications may build the names of options and settings from requests.
    private const int ReadsMax = 32_768;
    private const int PathLengthMax = 512;

    private readonly ConcurrentDictionary<(OptionsName Options, string Path), bool> _reads = new();
    private int _readCount;

    /// <summary>With validation, checks a revision before it becomes visible. Null until the host is built.</summary>
    public OptionsCheck? Strict { get; set; }

    /// <summary>Without validation, checks settings before they are saved or tried in a rollout. Null until the host is built.</summary>
    public OptionsCheck? Lenient { get; set; }

    /// <summary>Notes a setting or a section that options have asked for, so that they are checked when it changes. Any thread.</summary>
    public void OnRead(OptionsBinding? binding, string? path)
    {
        if (binding is null || path is not { Length: <= PathLengthMax } || _readCount >= ReadsMax || ValidationScope.IsRunning)
            return;
        if (!_reads.ContainsKey((binding.Instance, path)) && _reads.TryAdd((binding.Instance, path), true))
            Interlocked.Increment(ref _readCount);
    }

    public Task RequireValidAsync(SettingsSnapshot next, IReloadContext context) => RequireAsync(Strict, next, context);

    /// <summary>Validates a rollout's candidate. This also works in applications that do not validate revisions.</summary>
    public Task RequireWorkingAsync(SettingsSnapshot next, IReloadContext context) => RequireAsync(Strict ?? Lenient, next, context);

    // Checks the options directly, because a starting instance has no change listener yet that could throw.
    public async Task<EtcdConfigurationException?> FindFailureAsync(IReloadContext context)
    {
        if (!findsFailures || Lenient is not { } check)
            return null;
        try
        {
            IReadOnlyList<OptionsFailure> failures = await RunAsync(check, context.State.Settings, null, context).ConfigureAwait(false);
            return await BlameAsync(check, [.. failures.Where(static f => !f.IsAdvisory)], SettingsSnapshot.Empty(), isStrict: false, context)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (!context.Cancellation.IsCancellationRequested)
        {
            // The application did not ask for this check, so it must fail neither a start nor a reload.
            ConfigurationLog.LoadAttemptFailed(log, e);
            return null;
        }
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

    /// <summary>Returns the failures with some settings. With a baseline, it also checks all options that were seen reading what has changed.</summary>
    public async Task<IReadOnlyList<OptionsFailure>> RunAsync(OptionsCheck check, SettingsSnapshot settings, SettingsSnapshot? baseline, IReloadContext context)
    {
        OptionsName[] further = baseline is null ? [] : ReadersOf(settings.ChangedSince(BaselineOf(baseline, context)));
        return [.. (await context.CallAsync("A validator", () => check(provider, settings, further)).ConfigureAwait(false)).Where(static f => !f.IsUnknown)];
    }

    /// <summary>Describes the first failure that the change from a baseline causes; see <see cref="OptionsFailure.IsCausedByChange"/>.</summary>
    public async Task<EtcdConfigurationException?> BlameAsync(
        OptionsCheck check, IReadOnlyList<OptionsFailure> failures, SettingsSnapshot earlier, bool isStrict, IReloadContext context)
    {
        SettingsSnapshot baseline = BaselineOf(earlier, context);

        // Options that have read a changed setting are blamed without checking the baseline.
        OptionsFailure? blamed = failures.FirstOrDefault(f => isStrict && !f.IsIncidental && f.ReadsChangeFrom(baseline));
        if (blamed is null && failures.Count > 0)
        {
            OptionsName[] further = [.. failures.Where(static f => f.IsIncidental).Select(static f => f.Instance!).Distinct()];
            IReadOnlyList<OptionsFailure> before = await context.CallAsync("A validator", () => check(provider, earlier, further)).ConfigureAwait(false);
            blamed = failures.FirstOrDefault(f => f.IsCausedByChange(baseline, before, isStrict));
        }

        return blamed?.Describe(baseline);
    }

    private async Task RequireAsync(OptionsCheck? check, SettingsSnapshot next, IReloadContext context)
    {
        if (check is null)
            return;

        SettingsSnapshot current = context.State.Settings;
        IReadOnlyList<OptionsFailure> failures = await RunAsync(check, next, current, context).ConfigureAwait(false);
        if (await BlameAsync(check, failures, current, isStrict: check == Strict, context).ConfigureAwait(false) is { } invalid)
            throw invalid;
    }

    // New settings discard the values that the application has assigned in code, which counts as a change too.
    private SettingsSnapshot BaselineOf(SettingsSnapshot earlier, IReloadContext context) =>
        ReferenceEquals(earlier, context.State.Settings) ? withAssignments(earlier) : earlier;

    private OptionsName[] ReadersOf(IEnumerable<string> changed)
    {
        var paths = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (string name in changed)
        {
            for (string? path = name; path is not null && paths.Add(path);)
                path = ConfigurationPath.GetParentPath(path);
        }

        return [.. _reads.Where(read => paths.Contains(read.Key.Path)).Select(static read => read.Key.Options).Distinct()];
    }
}
