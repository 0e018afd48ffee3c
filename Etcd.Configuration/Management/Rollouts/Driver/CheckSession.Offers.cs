using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration.Management;

/// <summary>
/// Checks a candidate on providers that may not read check requests. They are offered it as a rollout without canaries,
/// provided that the candidate key is free and writable.
/// </summary>
internal sealed partial class CheckSession
{
    private readonly HashSet<string> _offered = [];

    /// <summary>What keeps providers from checking the offer, or null.</summary>
    public EtcdSettingsFailure? Blocker { get; private set; }

    private static bool NeedsOffer(EtcdInstanceReport report) => report.Checks is null;

    private async Task OfferAsync(IEnumerable<EtcdInstanceReport> reports, CancellationToken cancellation)
    {
        string[] scopes = [.. ScopesOf(reports).Except(_offered)];
        if (Blocker == EtcdSettingsFailure.Denied || scopes.Length == 0)
            return;

        EtcdTxn offer = new EtcdTxn().If([.. scopes.Select(static scope => EtcdCompare.NotExists(RolloutKeys.Candidate(scope)))])
            .Then(Puts(scopes, RolloutKeys.Candidate));
        try
        {
            if ((await kv.CommitAsync(offer, null, cancellation).ConfigureAwait(false)).Succeeded)
                _offered.UnionWith(scopes);
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            Blocker = EtcdSettingsFailure.Denied;
        }
    }

    private CheckVerdict VerdictOnOffer(RolloutReport part) =>
        new(candidate.Id, part.State == CandidateState.Refused ? part.Reason ?? "" : null);

    private string? FindOfferObstacle(EtcdInstanceReport report, RolloutReport part, TimeSpan waited)
    {
        const string Cause = "no permission to read checks";
        if (Blocker == EtcdSettingsFailure.Denied)
            return $"{Cause}, so only an editor can ask";
        // Another check releases the candidate key soon, but a rollout does not.
        if ((waited <= timeout && waited <= candidate.Patience) || (part.Id is null && _offered.IsSupersetOf(scopesOf(report.Layers))))
            return null;
        Blocker = EtcdSettingsFailure.Busy;
        return $"{Cause}, and busy with a rollout";
    }
}
