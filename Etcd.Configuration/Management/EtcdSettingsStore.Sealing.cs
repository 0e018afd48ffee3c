using Etcd.Configuration.Formats;
using Etcd.Configuration.Management;

namespace Etcd.Configuration;

public sealed partial class EtcdSettingsStore
{
    /// <summary>
    /// Uses the instances' reports to check that they could open the sealed values that a plan puts into effect. It writes nothing.
    /// Applying, checking or rolling out a plan does this too.
    /// </summary>
    /// <returns>Warnings for the reviewer. They contain no values.</returns>
    /// <exception cref="EtcdConfigurationException">
    /// An instance could not open a value (<see cref="EtcdSettingsFailure.Rejected"/>). Or the plan puts plaintext in the place of a
    /// sealed value. Or it stores a sealed value, and the user may not read the reports.
    /// </exception>
    public async Task<IReadOnlyList<string>> ReviewSealedValuesAsync(EtcdSettingsPlan plan, CancellationToken cancellationToken = default)
    {
        RequireOwn(plan);
        return [.. (await ReviewAsync(plan, cancellationToken).ConfigureAwait(false)).Warnings.Distinct()];
    }

    /// <summary>Lists the keys that the instances have or use, and those that values below the prefix are sealed for.</summary>
    /// <exception cref="EtcdConfigurationException">The user may not read <c>config-status/</c>.</exception>
    public async Task<IReadOnlyList<EtcdSealingKeyUse>> GetSealingKeysAsync(CancellationToken cancellationToken = default)
    {
        EtcdInstanceReport[] reports =
            [.. (await GetInstancesAsync(cancellationToken).ConfigureAwait(false)).Where(static r => r.Sealing is not null)];
        FolderSnapshot now = await FolderSnapshot.ReadAsync(_kv, Prefix, 0, cancellationToken).ConfigureAwait(false);
        string?[] stored =
            [.. now.Items.Keys.Select(now.TextOf).SelectMany(SealedValue.AllIn).Select(static text => SealedValue.TryParse(text)?.KeyId)];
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

    internal async Task<SealedReview> ReviewAsync(EtcdSettingsPlan plan, CancellationToken cancellation)
    {
        var review = new SealedReview(_kv, plan, Reports);
        IReadOnlyList<EtcdInstanceReport> reports;
        try
        {
            reports = review.NeedsReports ? await ReadClaimsAsync(cancellation).ConfigureAwait(false) : [];
        }
        catch (EtcdConfigurationException e)
            when (e.Failure == EtcdSettingsFailure.Denied && (review.Sealing.Length == 0 || plan.Waivers.HasFlag(EtcdSettingsWaivers.Check)))
        {
            reports = [];
        }

        await review.RequireOpenableAsync(reports, cancellation).ConfigureAwait(false);
        return review;
    }
}
