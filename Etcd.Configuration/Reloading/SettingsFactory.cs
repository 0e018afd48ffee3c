using Etcd.Client;
using Etcd.Configuration.Management;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Rollouts;
using Etcd.Configuration.Sealing;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Configuration.Reloading;

/// <summary>Builds and validates the settings of views and candidates. It never changes the state. Callers hold the gate.</summary>
internal sealed class SettingsFactory(ProviderContext context, StateMachine machine, OtherSources others)
{
    public AsyncParsers Parsers { get; private init; } = new(context.Selections, context.Source);

    private SettingsBuilder Builder { get; init; } = new(context.Selections, context.Source.MapName, context.Log);

    private ReloadState? Checked { get; init; }

    private ReloadState State => Checked ?? machine.State;

    public static bool Fits(Candidate candidate, StoreView view) =>
        candidate.Changes.All(change => (view.Find(change.Key)?.ModRevision ?? 0) == change.BaseRevision);

    /// <summary>A factory for one check of the current state, which needs no gate.</summary>
    public SettingsFactory ForCheck() => new(context, machine, others)
    {
        Parsers = Parsers,
        Builder = new(context.Selections, context.Source.MapName, NullLogger.Instance, context.Turns),
        Checked = State,
    };

    public Task<SettingsSnapshot> BuildAsync(StoreView view, CancellationToken cancellation) => BuildAsync(view, stored: null, cancellation);

    public void RequireValid(SettingsSnapshot next, SettingsSnapshot previous)
    {
        if (State.Host.BeforeUse is { } check && OptionsFailure.Blame(Validate(check, next), previous) is { } invalid)
            throw invalid;
    }

    /// <summary>
    /// A store that replaced another one (wiped, restored, or a different cluster) may still be filling up, or may be the wrong one. Its settings are
    /// used only once it has every setting that is in use, so that a replaced cluster takes nothing away from the application.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">A setting is missing.</exception>
    public void RequireComplete(IDictionary<string, string?> settings)
    {
        if (State.Replacement is not { } replacement)
            return;
        if (State.Settings.Values.Keys.FirstOrDefault(name => !settings.ContainsKey(name)) is { } missing)
            throw new EtcdConfigurationException($"{replacement.Message} The new data has no '{missing}', so the settings stay as they were.", replacement);
    }

    /// <summary>Returns the state's attempt for other keys. A running one is laid over them, and a valid one must be tried again.</summary>
    public async Task<Attempt?> RenewAsync(StoreView view, CancellationToken cancellation) => State.Attempt switch
    {
        { Phase: AttemptPhase.Running } running => (await TryAsync(running.Candidate, view, cancellation).ConfigureAwait(false)).RunIfValid(),
        { Phase: AttemptPhase.Refused } refused => refused,
        _ => null,
    };

    public async Task<Attempt> TryAsync(Candidate candidate, StoreView view, CancellationToken cancellation)
    {
        // Changes of keys that this provider does not read are none of its business.
        candidate = candidate with { Changes = [.. candidate.Changes.Where(change => context.Selections.Any(s => s.Range.Contains(change.Key)))] };
        var attempt = new Attempt(candidate, view.ContentRevision, State.Host);
        if (!Fits(candidate, view))
            return attempt;
        try
        {
            StoreView changed = view.With(candidate.Changes.Select(change => (new EtcdKey(change.Key), ItemOf(change, view))));
            SettingsSnapshot next = await BuildAsync(changed, stored: view, cancellation).ConfigureAwait(false);
            RequireComplete(next.Values);
            RequireValidCandidate(next);
            return attempt.Pass(next);
        }
        catch (EtcdConfigurationException e)
        {
            return attempt.Refuse(e.Message);
        }
    }

    // The newest key wins among those that differ in case only.
    private static EtcdKeyValue? ItemOf(CandidateChange change, StoreView view) =>
        change.Value is null ? null : new(change.Key, SettingText.Encode(change.Value), view.ContentRevision + 1, view.ContentRevision + 1, 1);

    // Also for applications that do not validate revisions: a rollout asks whether they would work.
    private void RequireValidCandidate(SettingsSnapshot next)
    {
        SettingsSnapshot current = State.Settings;
        RequireValid(next, current);
        if (State.Host.BeforeSave is not { } check || Validate(check, next) is not { Count: > 0 } failures)
            return;
        IReadOnlyList<OptionsFailure> before = Validate(check, current);
        if (OptionsFailure.Blame(failures.Where(failure => !failure.Repeats(before, current)), current) is { } invalid)
            throw invalid;
    }

    // For a candidate, stored is the view without it.
    private async Task<SettingsSnapshot> BuildAsync(StoreView view, StoreView? stored, CancellationToken cancellation)
    {
        ParsedValues parsed = await Parsers.ParseAsync(view, refreshes: false, keeps: stored is null, cancellation).ConfigureAwait(false);
        SettingsSnapshot built = CallOut("A parser or MapName", () => Checked is null ? context.Turns.RunReload(Build) : Build());
        // Only the first failure is named, and a stored fault must not hide one that the candidate adds.
        (string, string[]?)[] wanted =
        [
            .. built.Winners.Where(static s => s.Value.SealedNames is not null && SealedValue.OccursIn(s.Value.Value))
                .OrderByDescending(s => stored is not null && IsNewOrUncovered(s.Key, s.Value, stored, view))
                .Select(static s => (s.Key, s.Value.SealedNames)),
        ];
        return await OpenedValue.OpenAllAsync(built, wanted, State.Opened, context.Keys, cancellation).ConfigureAwait(false);

        SettingsSnapshot Build() => Builder.Build(view, parsed, others.ReadFlags());
    }

    private bool IsNewOrUncovered(string name, EtcdEffectiveSetting setting, StoreView stored, StoreView changed)
    {
        return IsChanged(setting.Item.Key)
            ? stored.Find(setting.Item.Key) is not { } old || !SealedValue.AllIn(SettingText.Decode(old.Value)).Contains(setting.Value!.Trim())
            : State.Settings.Keys.TryGetValue(name, out string? keyInUse) && IsChanged(new EtcdKey(keyInUse));

        bool IsChanged(EtcdKey key) => stored.Find(key)?.ModRevision != changed.Find(key)?.ModRevision;
    }

    private IReadOnlyList<OptionsFailure> Validate(OptionsCheck check, SettingsSnapshot settings) =>
        CallOut("A validator", () => check(context.Provider, settings));

    private T CallOut<T>(string what, Func<T> code) => Checked is null ? context.CallOuts.Run(what, code) : context.CallOuts.RunForCheck(what, code);
}
