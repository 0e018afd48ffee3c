using Etcd.Client;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>
/// The result of asking the instances to validate a change before it is saved. Only a rejection stops the save: during an outage, the
/// instances that cannot respond may be waiting for this very change.
/// </summary>
/// <param name="Rejection">Who rejects the change and why; null if nobody does.</param>
/// <param name="Gap">Why not all instances have checked it; null if they have.</param>
internal sealed record SaveCheck(string? Rejection, string? Gap)
{
    // The timeout outlasts an election.
    private static readonly EtcdRolloutOptions Options = new() { CheckTimeout = TimeSpan.FromSeconds(10) };

    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    public static async Task<SaveCheck> RunAsync(EtcdSettingsStore store, EtcdSettingsPlan plan, string author, CancellationToken skip)
    {
        try
        {
            IReadOnlyList<EtcdRolloutInstance> affected = await store.GetAffectedInstancesAsync(plan, skip);
            if (affected.All(IsOutside))
                return new(null, GapOf(affected) ?? "No running instance reports that it reads these settings.");

            EtcdRolloutProgress end = await store.CheckAsync(plan, author, Options, skip);
            return end.Failure == EtcdSettingsFailure.Rejected ? new(end.AbortReason, null) : new(null, end.AbortReason ?? GapOf(end.Instances));
        }
        catch (OperationCanceledException) when (skip.IsCancellationRequested)
        {
            return new(null, "The check was skipped.");
        }
        catch (Exception e) when (e is EtcdException or EtcdConfigurationException)
        {
            return new(null, e.Message);
        }
    }

    private static bool IsOutside(EtcdRolloutInstance instance) => instance.Role == EtcdRolloutRole.Outside;

    private static string? GapOf(IReadOnlyList<EtcdRolloutInstance> instances) => instances.FirstOrDefault(IsOutside) is { } first
        ? $"{instances.Count(IsOutside)} of {instances.Count} instances cannot check ({first.Service} {first.Instance}: {first.Problem})."
        : null;
}
