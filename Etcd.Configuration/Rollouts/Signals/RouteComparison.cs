using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Adds up each route's calls from one sample to the next, and finds the routes that are significantly and lastingly worse than usual. Of a
/// route with more calls between two samples than its window holds, it takes the newest. Not safe for concurrent use.
/// </summary>
/// <param name="start">The routes when the comparison begins.</param>
/// <param name="usual">See <see cref="HostBaseline.Routes"/>.</param>
/// <param name="warmUpSeconds">For how long after the first call latency is not judged.</param>
internal sealed class RouteComparison(Dictionary<RouteKey, RouteWindow> start, IReadOnlyDictionary<string, long[]> usual, int warmUpSeconds = 0)
{
    private const int CallsMin = 5;
    private const int NamesMax = 10;

    // The G-test statistic for a one-sided p-value of about 0.0003. It is this strict because the test is repeated with every sample.
    private const double Significance = 12;

    // A shorter past counts as this many calls, or nothing would ever differ from it.
    private const int ReferenceMin = 20;

    // A fault that has not lasted yet holds a stage until its last bad call is this old.
    private const int SpikeSeconds = 10;

    // A fault lasts from one bad sample to the next if no good one is between them, but each gap counts only up to this limit.
    private const int SampleSecondsMax = 4;

    // A few short outages add up to an excess below this, so it must last longer.
    private const double SmallExcess = 0.2;
    private const int SmallExcessSeconds = 35;

    // In the order of RouteWindow.CallsSince. A share is worse from twice the usual one plus the excess. Calls that fail together are not
    // independent, so a spike can be significant, and a fault must also last for some seconds in total. Latency has the most spikes.
    private static readonly Problem[] Problems =
    [
        new(SignalNames.Errors, "failed", Excess: 0.05, Seconds: 15),
        new(SignalNames.Refused, "got 4xx", Excess: 0.2, Seconds: 15),
        new(SignalNames.Redirected, "were redirected", Excess: 0.2, Seconds: 15),
        new(SignalNames.Latency, "took over 1600 ms", Excess: 0.4, Seconds: 25),
    ];

    private readonly double _usualErrors = TypicalShareOf([.. usual.Values.Select(static past => new CallCounts(past[0], past[1]))]);
    private readonly Dictionary<RouteKey, Route> _routes = [];
    private long? _firstCall;

    /// <summary>Compares routes with their own past.</summary>
    public RouteComparison(Dictionary<RouteKey, RouteWindow> start)
        : this(start, Describe(start))
    {
    }

    public Dictionary<RouteKey, RouteWindow> Start => start;

    /// <summary>See <see cref="HostBaseline.Routes"/>.</summary>
    public static Dictionary<string, long[]> Describe(Dictionary<RouteKey, RouteWindow> routes) =>
        routes.Select(static route => (route.Key.Hash, route.Value.ToUsual())).DistinctBy(static route => route.Hash).ToDictionary();

    /// <summary>Takes a sample.</summary>
    public List<Symptom> FindWorse(Dictionary<RouteKey, RouteWindow> windows, long second)
    {
        foreach ((RouteKey key, RouteWindow window) in windows)
        {
            long seen = _routes.GetValueOrDefault(key)?.Seen ?? start.GetValueOrDefault(key).Total;
            if (window.Total > seen)
                Add(key, window, seen, second);
        }

        double allCalls = _routes.Values.Sum(static route => route.Calls);
        List<Symptom> symptoms = [];
        foreach ((RouteKey key, Route route) in _routes)
        {
            // Bonferroni's correction, weighted by traffic where that is milder, so that many rare routes cannot hide a busier one.
            double tests = Math.Min(_routes.Count, allCalls / route.Calls);
            foreach (Tally tally in route.Tallies.Where(tally => IsWorse(route, tally, Significance + (2 * Math.Log(tests)))))
            {
                // A route's own past is too short to tell a small excess from what is usual for the other routes.
                bool isSmall = !tally.Calls.Exceeds(tally.UsualShare, 2, SmallExcess);
                if (isSmall && !tally.Calls.Exceeds(_usualErrors, 2, tally.Problem.Excess))
                    continue;

                // A route has not recovered until it has had good calls, however rarely it is called.
                bool mayContinue = second - tally.LastBad < SpikeSeconds || tally.LastBad == route.LastCall;
                bool hasLasted = tally.BadSeconds >= (isSmall ? SmallExcessSeconds : tally.Problem.Seconds);
                string evidence = $"{tally.Calls} {tally.Problem.Verb}, against {tally.Before} before";
                if (hasLasted || mayContinue)
                    symptoms.Add(new($"Calls to {key}", tally.Problem.Effect, evidence, IsTentative: !hasLasted, HasEnded: !mayContinue));
            }
        }

        return symptoms;
    }

    /// <summary>
    /// Finds the routes that may be worse on all canaries together, up to the last sample. Those with the most bad calls come first.
    /// </summary>
    public IEnumerable<SuspectRoute> FindSuspects() =>
        from route in _routes
        from tally in route.Value.Tallies
        where tally.Problem.Effect != SignalNames.Latency && IsHigher(route.Value, tally)
        orderby tally.Calls.Failed descending
        select new SuspectRoute($"{route.Key}", tally.Problem.Effect, tally.Calls, tally.Before);

    /// <summary>Finds the routes with too few calls, now or before. Those that had the most calls before come first.</summary>
    /// <param name="endpoints">The host's routes, whether or not they were called.</param>
    public QuietRoutes? FindQuiet(IEnumerable<RouteKey> endpoints)
    {
        HashSet<RouteKey> called = [.. _routes.Keys, .. _routes.Keys.Select(static key => key with { Method = RouteKey.AnyMethod })];
        RouteKey[] quiet =
            [.. _routes.Keys.Where(key => _routes[key] is { Calls: < CallsMin } or { HasUnjudgedCalls: true }), .. endpoints.Except(called)];
        IEnumerable<RouteKey> named = quiet.OrderByDescending(key => start.GetValueOrDefault(key).Total).Take(NamesMax);
        return quiet.Length == 0 ? null : new(quiet.Length, [.. named.Select(static key => key.ToString())]);
    }

    // Each route has the same window, so a rare one that always fails would weigh as much as the busiest.
    private static double TypicalShareOf(CallCounts[] routes)
    {
        double median = routes.Select(static route => route.FailureRate).Order().ElementAtOrDefault((routes.Length - 1) / 2);
        return CallCounts.Sum(routes.Where(route => route.FailureRate <= median + SmallExcess)).FailureRate;
    }

    private static bool IsWorse(Route route, Tally tally, double significance) => tally.Calls.Failed >= CallsMin && IsHigher(route, tally)
        && GTest(tally.Calls, ExpectedShare(route, tally), Math.Max(tally.Before.Total, ReferenceMin)) >= significance;

    private static bool IsHigher(Route route, Tally tally) => tally.Calls.Exceeds(ExpectedShare(route, tally), 2, tally.Problem.Excess);

    // Calls that used to fail say nothing about what is usual once they succeed. They may well be redirected, or take longer.
    private static double ExpectedShare(Route route, Tally tally)
    {
        double repaired = route.Tallies.Take(2).Sum(static failures => failures.Before.FailureRate - failures.Calls.FailureRate);
        return Math.Min(1, tally.UsualShare + (tally.Problem.Effect == SignalNames.Errors ? 0 : Math.Max(0, repaired)));
    }

    private static double GTest(CallCounts calls, double usualShare, long usualCalls)
    {
        long total = calls.Total + usualCalls;
        double pooledShare = (calls.Failed + (usualShare * usualCalls)) / total;
        return 2 * ((total * Entropy(pooledShare)) - (calls.Total * Entropy(calls.FailureRate)) - (usualCalls * Entropy(usualShare)));

        static double Entropy(double p) => p is <= 0 or >= 1 ? 0 : -(p * Math.Log(p)) - ((1 - p) * Math.Log(1 - p));
    }

    private void Add(RouteKey key, RouteWindow window, long seen, long second)
    {
        Route route = _routes.GetValueOrDefault(key) ?? (_routes[key] = new(TalliesFor(key)));
        bool isWarm = second - (_firstCall ??= second) >= warmUpSeconds;
        CallCounts[] problems = window.CallsSince(seen);
        route.HasUnjudgedCalls |= problems.Skip(route.Tallies.Length).Any(static calls => calls.Failed > 0);
        foreach ((Tally tally, CallCounts calls) in route.Tallies.Zip(problems))
        {
            if (!isWarm && tally.Problem.Effect == SignalNames.Latency)
                continue;
            tally.Calls += calls;
            if (!calls.Exceeds(tally.UsualShare, 2, tally.Problem.Excess))
                continue;
            tally.BadSeconds += tally.LastBad == route.LastCall ? Math.Min(second - route.LastCall, SampleSecondsMax) : 1;
            tally.LastBad = second;
        }

        (route.Seen, route.LastCall) = (window.Total, second);
    }

    // Without earlier calls, only errors can be judged, because they are never normal. The other routes are their reference.
    private Tally[] TalliesFor(RouteKey key)
    {
        long[] past = usual.GetValueOrDefault(key.Hash) ?? [0, 0];
        return past[0] >= CallsMin
            ? [.. Problems.Select((problem, i) => new Tally(problem, new(past[0], past[i + 1]), usualShareMin: 0))]
            : [new(Problems[0], new(past[0], past[1]), _usualErrors)];
    }

    private sealed record Problem(string Effect, string Verb, double Excess, int Seconds);

    private sealed record Route(Tally[] Tallies)
    {
        public long Calls => Tallies[0].Calls.Total;

        /// <summary>The window's total at the last sample.</summary>
        public long Seen { get; set; }

        public long LastCall { get; set; }

        /// <summary>Whether it has had a problem for which it lacks a past.</summary>
        public bool HasUnjudgedCalls { get; set; }
    }

    /// <summary>How often one route has had one kind of problem.</summary>
    private sealed class Tally(Problem problem, CallCounts before, double usualShareMin)
    {
        public Problem Problem => problem;

        public CallCounts Before => before;

        public double UsualShare => Math.Max(before.FailureRate, usualShareMin);

        public CallCounts Calls { get; set; }

        public long BadSeconds { get; set; }

        public long? LastBad { get; set; }
    }
}
