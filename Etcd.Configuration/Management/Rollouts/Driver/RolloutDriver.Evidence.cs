using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>Says what a rollout has and has not proved, and keeps it from committing what no canary has tried.</summary>
internal sealed partial class RolloutDriver
{
    private const int UntriedShown = 20;

    // An instance that is still starting has nothing to tell.
    private IEnumerable<FleetInstance> Witnesses => Participants.Where(static i => i.NotReady is null);

    private void WarnOfUnknownEffects()
    {
        IEnumerable<string> known =
            Signal.Effects.Concat(Participants.SelectMany(static i => i.RolloutReports).SelectMany(static part => part.Signals.Keys));
        foreach (string effect in options.ExpectedEffects.Except(known, StringComparer.OrdinalIgnoreCase))
            AddEvent($"Warning: no instance reports a signal '{effect}'. The other effects are {string.Join(", ", Signal.Effects)}.");
        if (options.ExpectedEffects.Count > 0)
            AddEvent($"Expected, and not judged: {string.Join(", ", options.ExpectedEffects)}.");
    }

    private void ConcludeStage(string name, int stage, Dictionary<string, StageJudge> judges)
    {
        foreach ((string service, StageJudge judge) in judges)
        {
            if (judge.LacksCalls)
            {
                AddEvent($"Warning: {service} got no calls in stage {stage}, so only its health checks and logs count.");
            }
            else if (judge.CallCounts.FailureRate >= 0.5)
            {
                AddEvent($"Warning: {judge.CallCounts} calls of {service} failed in stage {stage}. "
                    + "That is expected, or not significantly worse than before.");
            }
            if (judge.LacksReference)
                AddEvent($"Warning: {service} had too few requests without the candidate to compare latency, 4xx and redirects.");
        }

        var calls = CallCounts.Sum(judges.Values.Select(static judge => judge.CallCounts));
        string evidence = calls.Total == 0 ? "there were no calls, and no other signal is worse" : $"{calls} calls failed in this stage";
        AddEvent($"{name} {(IsPromoted(stage) ? "was promoted" : "passed")}: {evidence}.");
    }

    /// <exception cref="RolloutFailedException">No canary has tried a key.</exception>
    private void ReviewEvidence()
    {
        UntriedKey[] keys = FindUntriedKeys();
        // A process that starts with a value has tried it, whether or not it is known to read it. But the name may be misspelt.
        RequireAllowed([.. keys.Where(key => !_progress.IsByRestart || key.Effect is not (EtcdSettingEffect.NotRead or EtcdSettingEffect.Unknown))]);
        UntriedKey[] unread = [.. keys.Where(key => _progress.IsByRestart && key.Effect == EtcdSettingEffect.NotRead)];
        UntriedKey[] untried = [.. keys.Except(unread)];
        if (untried.Length > 0)
            AddEvent($"Warning: no canary has tried {ListKeys(untried)}.");
        if (unread.Length > 0)
            AddEvent($"Warning: check the name of {ListKeys(unread)}, and test the code that uses it.");
        string[] work = [.. UntriedChanges.Work(Witnesses)];
        if (work.Length > 0)
            AddEvent($"Warning: no canary has run {string.Join(", ", work)}.");
        IEnumerable<FleetInstance> canaries = Witnesses.Where(static i => i.Role == EtcdRolloutRole.Canary);
        foreach (IGrouping<string, FleetInstance> service in canaries.GroupBy(static i => i.Service))
            WarnOfUnjudged(service.Key, [.. service.Select(static i => i.Health!)]);
    }

    private void WarnOfUnjudged(string service, RolloutReport[] canaries)
    {
        foreach (string signal in canaries.SelectMany(static report => report.Unseen ?? []).Distinct())
            AddEvent($"Warning: not judged in {service}: {signal}.");

        // A library may ignore a value on reload that makes it fail at startup.
        if (canaries.Select(static report => report.ReadAtStartup).FirstOrDefault(static key => key is not null) is { } key)
            AddEvent($"Warning: {service} also reads {key} at startup. Only a rollout by restart proves that it starts with the new value.");

        // Each canary judges its own routes, so the one that has judged the most counts.
        if (canaries.MinBy(static report => report.QuietRoutes?.Count ?? 0)!.QuietRoutes is { } quiet)
        {
            string more = quiet.Count > quiet.Names.Count ? $" and {quiet.Count - quiet.Names.Count} more" : "";
            AddEvent($"Warning: too few calls to judge these routes of {service}: {string.Join(", ", quiet.Names)}{more}.");
        }
    }

    private UntriedKey[] FindUntriedKeys() => [.. UntriedChanges.Keys(_progress.Keys, [.. Witnesses])];

    private void RequireAllowed(UntriedKey[] untried)
    {
        if (untried.Length == 0 || options.AllowsUntried)
            return;
        string advice = _progress.IsByRestart ? "Leave it out of the change"
            : untried.Any(static key => key.Effect == EtcdSettingEffect.NeedsRestart) ? "Roll it out by restart"
            : "Check its name, and send calls that use it. Otherwise roll it out by restart";
        throw new RolloutFailedException(
            $"No canary has tried {ListKeys(untried)}. {advice}, or allow untried changes.", EtcdSettingsFailure.Untried);
    }

    private static string ListKeys(UntriedKey[] keys) => ListNames(keys, UntriedShown);
}
