using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>Judges each route over all canaries together. A rare route's calls are spread so thinly that none of them can tell alone.</summary>
internal sealed partial class StageJudge
{
    private const double RouteExcess = 0.1;

    // An outage is significant too, so the bad calls must cover this much of the stage. Each covers the time since the one before, up to a limit.
    private const double RouteBadSecondsMin = 20;
    private const double RouteGapSecondsMax = 3;

    // Until then, a route holds the stage for this long after its last bad call.
    private static readonly TimeSpan RouteSpikeTime = TimeSpan.FromSeconds(10);

    private readonly Dictionary<(string Route, string Effect), RouteTrend> _routes = [];

    // An instance lists only its suspects. Each of the others is assumed to have had as many calls, and no bad one.
    private static CallCounts Extrapolate(SuspectRoute[] suspects, int instances) =>
        suspects.Length == 0
            ? default
            : new(suspects.Sum(static s => s.Calls.Total) * instances / suspects.Length, suspects.Sum(static s => s.Calls.Failed));

    private static ILookup<(string Route, string Effect), SuspectRoute> SuspectsOf(FleetInstance[] instances) =>
        instances.SelectMany(static i => i.Health!.SuspectRoutes ?? []).OfType<SuspectRoute>().ToLookup(static s => (s.Route, s.Effect));

    private IEnumerable<Doubt> JudgeRoutes(TimeSpan now, FleetInstance[] controls)
    {
        ILookup<(string, string), SuspectRoute> unchanged = SuspectsOf(controls);
        foreach (IGrouping<(string Route, string Effect), SuspectRoute> route in SuspectsOf(_canaries).Where(route => !IsExpected(route.Key.Effect)))
        {
            CallCounts calls = Extrapolate([.. route], _canaries.Length);

            // Instances that started with the candidate all have the same past.
            CallCounts before = _predecessors.Length > 0 ? route.First().Before : CallCounts.Sum(route.Select(static s => s.Before));
            CallCounts onControls = Extrapolate([.. unchanged[route.Key]], controls.Length);
            double usual = Math.Max(before.FailureRate, onControls.FailureRate);
            RouteTrend trend = _routes[route.Key] = _routes.GetValueOrDefault(route.Key)?.With(calls, usual, now) ?? new(calls, 0, now);
            string subject = $"Calls to {route.Key.Route}";
            if (onControls.Failed > 1 && onControls.Exceeds(before.FailureRate, 2, RouteExcess))
                SharedSymptoms.Add((service, subject, route.Key.Effect));

            bool hasEnded = trend.BadSeconds == 0 || now - trend.LastBad >= RouteSpikeTime;
            bool wasSharedOutage = hasEnded && SharedSymptoms.Contains((service, subject, route.Key.Effect));
            bool hasLasted = trend.BadSeconds >= RouteBadSecondsMin && !wasSharedOutage;
            bool mayContinue = HasBaked && !hasEnded;
            if (_canaries.Length > 1 && (hasLasted || mayContinue) && calls.Exceeds(usual, 2, RouteExcess) && calls.DiffersFrom(before))
                yield return new($"{subject} of {service}: about {calls} went wrong, against {before} before.", route.Key.Effect, hasLasted);
        }
    }

    private sealed record RouteTrend(CallCounts Calls, double BadSeconds, TimeSpan LastBad)
    {
        public RouteTrend With(CallCounts calls, double usual, TimeSpan now)
        {
            CallCounts added = new(Math.Max(calls.Total - Calls.Total, calls.Failed - Calls.Failed), calls.Failed - Calls.Failed);
            bool isBad = added.Failed > 0 && added.Exceeds(usual, 2, RouteExcess);
            return isBad ? new(calls, BadSeconds + Math.Min((now - LastBad).TotalSeconds, RouteGapSecondsMax), now) : this with { Calls = calls };
        }
    }
}
