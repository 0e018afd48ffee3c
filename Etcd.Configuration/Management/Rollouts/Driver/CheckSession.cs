using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration.Management;

/// <summary>
/// Asks providers to validate a candidate, and collects their verdicts. A request is a put to a key that they watch,
/// so concurrent checks may overwrite each other's requests.
/// </summary>
internal sealed partial class CheckSession(
    IEtcdKv kv, EtcdLeaseId lease, Candidate candidate, Func<IEnumerable<string>, IEnumerable<string>> scopesOf, TimeSpan timeout)
{
    private readonly EtcdPutOptions _leased = new() { Lease = lease };

    // The key includes the service, because the candidates of shared layers reveal provider IDs to other services.
    private readonly Dictionary<(string Service, string Provider), CheckVerdict> _verdicts = [];
    private TimeSpan _nextRequest;

    public bool HasVerdictOf(FleetInstance instance) => instance.Providers.All(provider => _verdicts.ContainsKey((instance.Service, provider)));

    /// <summary>
    /// Sends the request, and repeats it periodically, because a provider misses it while starting, reconnecting or
    /// lagging.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">A permission is missing, or the candidate is too large.</exception>
    public async Task AskAsync(
        IEnumerable<EtcdInstanceReport> reports, IEnumerable<string> unprovenScopes, TimeSpan waited, CancellationToken cancellation)
    {
        EtcdInstanceReport[] able = [.. reports.Where(static report => report.Rollout is { Obstacle: null })];
        try
        {
            if (waited >= _nextRequest && ScopesOf(able.Where(static report => !NeedsOffer(report))) is [_, ..] scopes)
            {
                await RequestAsync(scopes, cancellation).ConfigureAwait(false);
                string[] others = [.. unprovenScopes.Except(scopes)];
                if (others.Length > 0)
                    await TryRequestAsync(others, cancellation).ConfigureAwait(false);
                _nextRequest = waited + (waited < candidate.Patience / 4 ? candidate.Interval : candidate.Patience / 2);
            }

            await OfferAsync(able.Where(NeedsOffer), cancellation).ConfigureAwait(false);
        }
        catch (EtcdException e) when (SettingsWriter.LimitExceededBy(e) is { } limit)
        {
            throw new EtcdConfigurationException($"The candidate exceeds {limit}. Check a smaller change.", e);
        }
    }

    /// <summary>Notes the verdicts, and returns the reports as if this check were the providers' only rollout.</summary>
    public EtcdInstanceReport[] WithVerdicts(IEnumerable<EtcdInstanceReport> reports, TimeSpan waited) =>
        [.. reports.Select(report => report.Rollout is { IsFinal: false } part ? report with { Rollout = PartOf(report, part, waited) } : report)];

    private string[] ScopesOf(IEnumerable<EtcdInstanceReport> reports) => [.. scopesOf(reports.SelectMany(static r => r.Layers))];

    private RolloutReport PartOf(EtcdInstanceReport report, RolloutReport part, TimeSpan waited)
    {
        if (report.Checks?.FirstOrDefault(check => check?.Id == candidate.Id) is { } response)
            _verdicts[(report.Service, part.Provider)] = response;
        else if (NeedsOffer(report) && part.Id == candidate.Id)
            _verdicts[(report.Service, part.Provider)] = VerdictOnOffer(part);

        var blank = new RolloutReport(part.Provider) { Process = part.Process };
        if (!_verdicts.TryGetValue((report.Service, part.Provider), out CheckVerdict? verdict))
            return blank with { Obstacle = part.Obstacle ?? (NeedsOffer(report) ? FindOfferObstacle(report, part, waited) : null) };
        CandidateState state = verdict.Refusal is null ? CandidateState.Valid : CandidateState.Refused;
        return blank with { Id = verdict.Id, State = state, Reason = verdict.Refusal };
    }

    private async Task RequestAsync(string[] scopes, CancellationToken cancellation)
    {
        try
        {
            await kv.CommitAsync(new EtcdTxn().Then(Puts(scopes, RolloutKeys.Check)), null, cancellation).ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            throw new EtcdConfigurationException(
                $"Permission denied: a check needs write access to exactly '{string.Join("', '", scopes.Select(RolloutKeys.Check))}'.", e);
        }
    }

    private async Task TryRequestAsync(string[] scopes, CancellationToken cancellation)
    {
        try
        {
            await RequestAsync(scopes, cancellation).ConfigureAwait(false);
        }
        catch (Exception e)
            when (e is EtcdConfigurationException || (e is EtcdException failure && SettingsWriter.LimitExceededBy(failure) is not null))
        {
            // Any service can claim such a scope, so a refusal must not fail the check. The driver warns about those
            // instances instead.
        }
    }

    private EtcdOp[] Puts(string[] scopes, Func<string, string> keyOf) =>
        SettingsWriter.Nest([.. scopes.Select(scope => EtcdOp.Put(keyOf(scope), candidate.ToJson(scope), _leased))]);
}
