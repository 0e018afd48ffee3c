using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Management;

namespace Etcd.Configuration;

public sealed partial class EtcdSettingsStore
{
    // The timeout outlasts a leader election. An unresponsive instance must not delay the replacement of a leaked password any
    // longer.
    private static readonly EtcdRolloutOptions TrialOptions = new() { CheckTimeout = TimeSpan.FromSeconds(10) };

    private volatile FinishedCheck? _lastCheck;

    /// <summary>
    /// Uses the instances' reports to check that they could open the sealed values that a plan puts into effect. It writes nothing.
    /// Applying, checking or rolling out a plan does this too.
    /// </summary>
    /// <returns>Warnings for the reviewer. They contain no values.</returns>
    /// <exception cref="EtcdConfigurationException">
    /// An instance could not open a value (<see cref="EtcdSettingsFailure.Rejected"/>). Or the plan stores a sealed value, and the
    /// user may not read the reports.
    /// </exception>
    public async Task<IReadOnlyList<string>> ReviewSealedValuesAsync(EtcdSettingsPlan plan, CancellationToken cancellationToken = default)
    {
        RequireOwn(plan);
        return [.. (await ReviewAsync(plan, isPreview: true, cancellationToken).ConfigureAwait(false)).Warnings.Distinct()];
    }

    /// <summary>Like <see cref="ReviewSealedValuesAsync"/>, for the changes that <see cref="SeedAsync"/> would make. That method reviews nothing.</summary>
    /// <returns>Warnings for the reviewer. They contain no values.</returns>
    /// <exception cref="EtcdConfigurationException">An instance could not open a value, or the user may not read the reports.</exception>
    public Task<IReadOnlyList<string>> ReviewSealedSeedAsync(IReadOnlyDictionary<string, string?> settings, CancellationToken cancellationToken = default)
    {
        FileSettings seed = Copy(settings);
        return ReviewSeedAsync();

        async Task<IReadOnlyList<string>> ReviewSeedAsync()
        {
            (FolderSnapshot now, HistorySnapshot history) = await HistorySnapshot.ReadAsync(_kv, Prefix, cancellationToken).ConfigureAwait(false);
            EtcdSettingChange[] changes = [.. SeedMerge.Merge(seed, now, history).Changes];
            EtcdSettingsPlan plan = new(now, changes, [.. changes.Select(change => now.NameOf(change.Key))]);
            return [.. (await ReviewAsync(plan, isPreview: false, cancellationToken).ConfigureAwait(false)).Warnings.Distinct()];
        }
    }

    /// <summary>Lists the keys that the instances have or use, and those that values below the prefix are sealed for.</summary>
    /// <exception cref="EtcdConfigurationException">The user may not read <c>config-status/</c>.</exception>
    public async Task<IReadOnlyList<EtcdSealingKeyUse>> GetSealingKeysAsync(CancellationToken cancellationToken = default)
    {
        EtcdInstanceReport[] reports = [.. (await GetInstancesAsync(cancellationToken).ConfigureAwait(false)).Where(static r => r.Sealing is not null)];
        FolderSnapshot now = await FolderSnapshot.ReadAsync(_kv, Prefix, 0, cancellationToken).ConfigureAwait(false);
        string?[] stored = [.. now.Items.Keys.Select(now.TextOf).SelectMany(SealedValue.AllIn).Select(static text => SealedValue.TryParse(text)?.KeyId)];
        return
        [
            .. stored.Union(reports.SelectMany(static r => r.Sealing!.Keys.Concat(r.Sealing.Used))).OfType<string>().Order(StringComparer.Ordinal)
                .Select(id => new EtcdSealingKeyUse(id)
                {
                    HeldBy = Count(keys => keys.Keys.Contains(id)),
                    UsedBy = Count(keys => keys.Used.Contains(id)),
                    MissingOn = Count(keys => keys.Used.Except(keys.Keys).Concat(keys.Lost ?? []).Contains(id)),
                    StoredValues = stored.Count(other => other == id),
                }),
        ];

        int Count(Func<SealingReport, bool> holds) => reports.Where(r => holds(r.Sealing!)).DistinctBy(static r => (r.Service, r.Instance)).Count();
    }

    internal async Task<SealedReview> ReviewAsync(EtcdSettingsPlan plan, bool isPreview, CancellationToken cancellation)
    {
        var review = new SealedReview(_kv, plan, Reports);
        IReadOnlyList<EtcdInstanceReport> reports;
        try
        {
            reports = review.NeedsReports || (isPreview && review.MayOverride) ? await ReadClaimsAsync(cancellation).ConfigureAwait(false) : [];
        }
        catch (EtcdConfigurationException e) when (e.Failure == EtcdSettingsFailure.Denied && review.Sealing.Length == 0)
        {
            reports = [];
        }

        await review.RequireOpenableAsync(reports, cancellation).ConfigureAwait(false);
        return review;
    }

    private async Task<EtcdSettingsResult> ApplyIfOpenableAsync(EtcdSettingsPlan plan, string author, string? comment, CancellationToken cancellation)
    {
        SealedReview review = await ReviewAsync(plan, isPreview: false, cancellation).ConfigureAwait(false);
        if (review.KeysToOpen.Count > 0 && await TryOnInstancesAsync(plan, review.KeysToOpen, author, cancellation).ConfigureAwait(false) is { } gap)
            review.Warnings.Add($"Not all instances have confirmed that the sealed values open. {gap}");
        EtcdSettingsResult result = await new PlanApplier(_client, this, _writer, plan, author, comment).ApplyAsync(cancellation).ConfigureAwait(false);
        return result with { Warnings = [.. result.Warnings, .. review.Warnings.Distinct()] };
    }

    /// <summary>Asks the instances to open the plan's sealed values, because only the private key can reveal a corrupt value.</summary>
    /// <returns>Why the instances could not verify the values; null if they could.</returns>
    private async Task<string?> TryOnInstancesAsync(EtcdSettingsPlan plan, HashSet<string> keys, string author, CancellationToken cancellation)
    {
        const string Outside = "Some take no part in checks.";
        try
        {
            EtcdRolloutProgress end = _lastCheck is { } last && last.Plan == plan && _clock.GetElapsedTime(last.Timestamp) < TrialOptions.CheckTimeout
                ? last.End
                : await CheckAsync(plan, author, TrialOptions, cancellation).ConfigureAwait(false);
            IEnumerable<string> reasons = end.Instances.Select(static instance => instance.Problem).Prepend(end.AbortReason).OfType<string>();
            return reasons.FirstOrDefault(reason => keys.Any(key => reason.Contains($"'{key}' {SealedValue.CannotOpen}", StringComparison.Ordinal))) is { } refusal
                ? throw SealedReview.Refusal(refusal)
                : end.AbortReason ?? (end.Instances.Any(static instance => instance.Role == EtcdRolloutRole.Outside) ? Outside : null);
        }
        catch (Exception e) when (e is EtcdAuthException or EtcdConfigurationException { Failure: not EtcdSettingsFailure.Rejected })
        {
            return e is EtcdConfigurationException { Failure: EtcdSettingsFailure.NoInstances } ? Outside : e.Message;
        }
    }

    /// <summary>Remembers a conclusive check, so that applying its plan right afterward does not ask the instances again.</summary>
    private async Task<EtcdRolloutProgress> RememberAsync(Task<EtcdRolloutProgress> check, EtcdSettingsPlan plan, TimeSpan timeout)
    {
        EtcdRolloutProgress end = await check.ConfigureAwait(false);
        bool isFinal = end.Phase == EtcdRolloutPhase.Checked || (end.Failure == EtcdSettingsFailure.Timeout && timeout >= TrialOptions.CheckTimeout);
        _lastCheck = isFinal ? new FinishedCheck(plan, end, _clock.GetTimestamp()) : null;
        return end;
    }

    private sealed record FinishedCheck(EtcdSettingsPlan Plan, EtcdRolloutProgress End, long Timestamp);
}
