namespace Etcd.Configuration.Management;

/// <param name="Key">The full key.</param>
/// <param name="Effect">The cause that needs the most attention.</param>
/// <param name="Reason">The causes in words.</param>
internal sealed record UntriedKey(string Key, EtcdSettingEffect Effect, string Reason)
{
    /// <summary>For example, <c>config/Limit (orders has not read it)</c>.</summary>
    public override string ToString() => $"{Key} ({Reason})";
}

/// <summary>Finds the changed keys and the background work that no canary of a rollout has exercised.</summary>
internal static class UntriedChanges
{
    public static IEnumerable<UntriedKey> Keys(IEnumerable<string> keys, IReadOnlyList<FleetInstance> participants)
    {
        foreach (string key in keys)
        {
            (string Service, EtcdSettingEffect Effect)[] services =
                [.. participants.Where(i => i.Reads(key)).GroupBy(static i => i.Service)
                    .Select(service => (service.Key, EffectIn([.. service], key)))];
            // A key of a shared layer need not mean anything to every service.
            bool isTried = services.Any(static s => s.Effect == EtcdSettingEffect.InEffect);
            string[] reasons = [.. services.Select(s => s.Effect switch
            {
                EtcdSettingEffect.NeedsRestart => $"{s.Service} still has its old value",
                EtcdSettingEffect.Unknown => $"no canary of {s.Service} is known to use it",
                _ when isTried => null,
                EtcdSettingEffect.Overridden => $"{s.Service} overrides it",
                _ => $"{s.Service} has not read it",
            }).OfType<string>()];
            if (!isTried || reasons.Length > 0)
            {
                EtcdSettingEffect[] ranked = [EtcdSettingEffect.NeedsRestart, EtcdSettingEffect.Unknown, EtcdSettingEffect.NotRead];
                EtcdSettingEffect cause = ranked.FirstOrDefault(effect => services.Any(s => s.Effect == effect), EtcdSettingEffect.Overridden);
                yield return new(key, cause, string.Join("; ", reasons.DefaultIfEmpty("no instance that takes part reads it")));
            }
        }
    }

    /// <summary>The elections, schedules and partitions of affected instances that no canary has run.</summary>
    public static IEnumerable<string> Work(IEnumerable<FleetInstance> participants) =>
        from instance in participants
        where instance.IsAffected
        from work in instance.Health?.Work?.AsEnumerable() ?? []
        group instance.Role == EtcdRolloutRole.Canary && (work.Value || instance.Health!.Details?.GetValueOrDefault(work.Key).Candidate.Total > 0)
            by $"{work.Key} of {instance.Service}" into hasRun
        where !hasRun.Contains(true)
        select hasRun.Key;

    private static EtcdSettingEffect EffectIn(FleetInstance[] service, string key)
    {
        EtcdSettingEffect[] seen = [.. service.Where(static i => i.Role == EtcdRolloutRole.Canary).Select(i => i.EffectOf(key))];
        EtcdSettingEffect[] ranked =
            [EtcdSettingEffect.NeedsRestart, EtcdSettingEffect.InEffect, EtcdSettingEffect.Unknown, EtcdSettingEffect.NotRead];
        // The commit also reaches instances that override fewer keys than the canaries do. A service whose values stay
        // the same has nothing to try.
        return ranked.Where(effect => seen.Contains(effect)).DefaultIfEmpty(
            service.All(i => i.EffectOf(key) == EtcdSettingEffect.Overridden) ? EtcdSettingEffect.Overridden
            : service.Any(static i => i.IsAffected) ? EtcdSettingEffect.Unknown
            : EtcdSettingEffect.InEffect).First();
    }
}
