using Etcd.Client;
using Etcd.Configuration.Management;

namespace Etcd.Configuration;

// The rules that every change passes, whoever writes it.
public sealed partial class EtcdSettingsStore
{
    // The timeout outlasts a leader election.
    private static readonly EtcdRolloutOptions AskOptions = new() { CheckTimeout = TimeSpan.FromSeconds(10) };

    /// <summary>
    /// Asks the reporting instances whether they accept a plan, as <see cref="ApplyAsync"/> does first. Call it separately to let a person
    /// stop waiting. An instance that cannot respond does not stop the change, because it may be waiting for this very change.
    /// </summary>
    /// <param name="plan">The change.</param>
    /// <param name="author">Who asks.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The same change, which <see cref="ApplyAsync"/> stores without asking again.</returns>
    /// <exception cref="EtcdConfigurationException">
    /// An instance rejects the change, or has not confirmed that its sealed values open. Or the change overwrites a manual edit, or
    /// puts plaintext in the place of a sealed value. <see cref="EtcdConfigurationException.Failure"/> tells which.
    /// </exception>
    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    public async Task<EtcdSettingsPlan> AskInstancesAsync(EtcdSettingsPlan plan, string author, CancellationToken cancellationToken = default)
    {
        RequireOwn(plan);
        ArgumentException.ThrowIfNullOrEmpty(author);
        if (plan.Outcome is not null || plan.Changes.Count == 0)
            return plan;

        await RequireNoManualEditsAsync(plan, cancellationToken).ConfigureAwait(false);
        SealedReview review = await ReviewAsync(plan, cancellationToken).ConfigureAwait(false);
        string? gap = plan.Waivers.HasFlag(EtcdSettingsWaivers.Check) ? "The check was skipped."
            : await FindGapAsync(plan, review, author, cancellationToken).ConfigureAwait(false);
        return plan.After(new(gap, [.. review.Warnings.Distinct()]));
    }

    internal async Task RequireNoManualEditsAsync(EtcdSettingsPlan plan, CancellationToken cancellation)
    {
        if (plan.Waivers.HasFlag(EtcdSettingsWaivers.ManualEdits)
            || await GetOverwrittenEditsAsync(plan, cancellation).ConfigureAwait(false) is not [{ Changes: [var first, ..] }, ..])
        {
            return;
        }

        throw new EtcdConfigurationException($"Nothing was written: the file overwrites a manual edit of {first.Key}. Copy the edit into the file.")
        {
            Failure = EtcdSettingsFailure.ManualEdits,
        };
    }

    /// <returns>Why not all instances have accepted the plan; null if they have.</returns>
    private async Task<string?> FindGapAsync(EtcdSettingsPlan plan, SealedReview review, string author, CancellationToken cancellation)
    {
        EtcdRolloutProgress end;
        FleetInstance[] fleet = [];
        try
        {
            fleet = FleetInstance.Of(
                await ReadClaimsAsync(cancellation).ConfigureAwait(false), "", [.. plan.Changes.Select(static change => change.Key)]);
            if (fleet.Length == 0)
                return $"No running instance{Reports.OfServices} reports that it reads these settings.";
            end = fleet.All(static instance => instance.Role == EtcdRolloutRole.Outside)
                ? new("", EtcdRolloutPhase.Checked) { Instances = [.. fleet.Select(static instance => instance.Describe())] }
                : await new RolloutDriver(_client, this, AskOptions, _clock).RunCheckAsync(plan, author, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is EtcdAuthException or EtcdConfigurationException)
        {
            review.RequireConfirmed(e.Message, EtcdConfigurationException.FailureOf(e));
            return e.Message;
        }

        if (end.Failure == EtcdSettingsFailure.Rejected)
            throw SealedReview.Refusal(end.AbortReason!);
        if (end.AbortReason is { } reason)
        {
            // The write reports a conflict with its keys.
            if (end.Failure != EtcdSettingsFailure.Conflict)
                review.RequireConfirmed(reason, end.Failure ?? EtcdSettingsFailure.Other);
            return reason;
        }

        // Any service can claim to read another's settings, so only the others must confirm.
        EtcdRolloutInstance[] outside = [.. end.Instances.Where(static instance => instance.Role == EtcdRolloutRole.Outside)];
        if (outside.FirstOrDefault(instance => !fleet.Any(other => other.IsUnproven && other.Service == instance.Service)) is { } owner)
            review.RequireConfirmed($"{owner.Service} {owner.Instance} cannot check ({owner.Problem}).", EtcdSettingsFailure.NoInstances);
        return outside is [var first, ..]
            ? $"{outside.Length} of {end.Instances.Count} instances cannot check ({first.Service} {first.Instance}: {first.Problem})."
            : null;
    }
}
