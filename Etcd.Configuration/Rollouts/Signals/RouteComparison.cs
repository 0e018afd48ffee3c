using System.Numerics;
using Etcd.Configuration.Formats;
using RouteWindow = Etcd.Configuration.Rollouts.RouteSignals.RouteWindow;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Finds the routes that are persistently and clearly worse than they were before the change. Not safe for concurrent use.
/// </summary>
/// <param name="past">The routes before the change.</param>
internal sealed class RouteComparison(Dictionary<(string Method, string Route), RouteWindow> past)
{
    // Many routes are compared again and again, so only a large jump counts.
    private const int FailuresMin = 5;
    private const double Jump = 0.4;

    // Calls never age out of a window. So a burst on a quiet route delays a stage only this long, unless later calls fail too.
    private const int SpikeSeconds = 10;
    private const int ConfirmingCalls = 2;
    private const int RecoveryCalls = 5;

    private readonly CallCounts _errors = CallCounts.Sum(past.Values.Select(static routeWindow => routeWindow.CallsOf(routeWindow.Errors)));
    private Dictionary<(string Method, string Route, string Effect), Suspicion> _suspicions = [];

    public Dictionary<(string Method, string Route), RouteWindow> Past => past;

    public List<Symptom> FindWorse(Dictionary<(string Method, string Route), RouteWindow> routes, long second)
    {
        Dictionary<(string, string, string), Suspicion> suspicions = [];
        List<Symptom> symptoms = [];
        foreach (((string method, string route), RouteWindow now) in routes)
        {
            foreach ((string effect, uint bits, string evidence) in Compare(now, past.GetValueOrDefault((method, route))))
            {
                Suspicion last = _suspicions.GetValueOrDefault((method, route, effect)) ?? new(second, now.Total, IsConfirmed: false);
                bool isRecent = second - last.Since < SpikeSeconds;
                bool isConfirmed = last.IsConfirmed
                    || (!isRecent && BitOperations.TrailingZeroCount(~bits) >= ConfirmingCalls && now.Total >= last.Calls + ConfirmingCalls);
                suspicions[(method, route, effect)] = new(last.Since, isRecent ? now.Total : last.Calls, isConfirmed);

                // A route without any good call since the change has not recovered, however rarely it is called.
                if (isRecent || isConfirmed || now.CallsOf(bits).FailureRate == 1)
                    symptoms.Add(new($"Calls to {method} {WithoutTokens(route)}", effect, evidence, IsTentative: !isConfirmed));
            }
        }

        _suspicions = suspicions;
        return symptoms;
    }

    // The path of a webhook is often its secret.
    private static string WithoutTokens(string route) =>
        string.Join('/', route.Split('/').Select(static part => part.Length >= 16 && part.Any(char.IsAsciiDigit) ? "..." : part));

    private IEnumerable<(string Effect, uint Bits, string Evidence)> Compare(RouteWindow now, RouteWindow before)
    {
        (string Effect, string Verb, uint Now, uint Before)[] signals =
        [
            (SignalNames.Errors, "failed", now.Errors, before.Errors),
            (SignalNames.Refused, "got 4xx", now.Refused, before.Refused),
            (SignalNames.Redirected, "were redirected", now.Redirected, before.Redirected),

            // The reference uses half the threshold, so that a route whose latency is already close to it is not flagged for a tiny
            // increase.
            (SignalNames.Latency, "took over 1600 ms", now.VerySlow, before.Slow),
        ];

        // Without earlier calls, only errors can be judged, because they are never normal. Earlier calls are also no reference for a
        // route whose failures the change has fixed.
        bool hasPast = before.Total >= FailuresMin;
        double repaired = Math.Max(0, before.CallsOf(before.Errors | before.Refused, last: 4).FailureRate - now.CallsOf(now.Errors | now.Refused).FailureRate);
        foreach ((string effect, string verb, uint bits, uint earlier) in hasPast ? signals : signals[..1])
        {
            (CallCounts callCounts, CallCounts own) = (now.CallsOf(bits), before.CallsOf(earlier));
            bool hasRecovered = now.CallsOf(bits, last: RecoveryCalls).Failed == 0;
            if (callCounts.Failed < FailuresMin || hasRecovered || (effect != SignalNames.Errors && repaired >= Jump))
                continue;

            // A fault that began just before the rollout shows only in the last calls.
            CallCounts usual = new[] { own, before.CallsOf(earlier, last: 4), hasPast ? default : _errors }.MaxBy(static reference => reference.FailureRate);
            if (callCounts.Exceeds(usual.FailureRate, 2, Jump) && callCounts.DiffersFrom(usual))
                yield return (effect, bits, $"the last {callCounts} {verb}, against {own} before");
        }
    }

    private sealed record Suspicion(long Since, long Calls, bool IsConfirmed);
}
