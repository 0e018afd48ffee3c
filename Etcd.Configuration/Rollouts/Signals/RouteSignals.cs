using System.Numerics;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Keeps the outcomes of each route's last 32 calls, so that a route with little traffic cannot hide among the others. The window is counted in
/// calls, so it needs no clock and suits any rate. Thread-safe.
/// </summary>
internal sealed class RouteSignals
{
    private const int RoutesMax = 4_096;
    private const int WindowCalls = 32;

    // Many routes are compared again and again, so only a large jump counts.
    private const int FailuresMin = 5;
    private const double Jump = 0.4;

    private readonly Lock _gate = new();
    private Dictionary<(string Method, string Route), Window> _routes = [];

    public void Add(string method, string route, int status, TimeSpan latency)
    {
        lock (_gate)
        {
            (string, string) key = _routes.Count < RoutesMax || _routes.ContainsKey((method, route)) ? (method, route) : ("any", "further route");
            _routes[key] = _routes.GetValueOrDefault(key).With(status, latency);
        }
    }

    public Dictionary<(string Method, string Route), Window> Read()
    {
        lock (_gate)
            return new(_routes);
    }

    /// <summary>Continues from other windows, and returns the present ones.</summary>
    public Dictionary<(string Method, string Route), Window> Exchange(Dictionary<(string Method, string Route), Window> routes)
    {
        lock (_gate)
            return Interlocked.Exchange(ref _routes, routes);
    }

    /// <summary>Finds the routes that are clearly worse than their own past, and than that of the whole service.</summary>
    public IEnumerable<Symptom> FindWorseThan(Dictionary<(string Method, string Route), Window> past)
    {
        var errors = Calls.Sum(past.Values.Select(static window => window.CallsOf(window.Errors)));
        foreach (((string method, string route), Window now) in Read())
        {
            Window before = past.GetValueOrDefault((method, route));
            (string Effect, string Verb, uint Now, uint Before)[] signals =
            [
                (SignalNames.Errors, "failed", now.Errors, before.Errors),
                (SignalNames.Refused, "got 4xx", now.Refused, before.Refused),
                (SignalNames.Redirected, "were redirected", now.Redirected, before.Redirected),

                // The reference has half the limit, so that a latency close to it cannot cross it by a hair.
                (SignalNames.Latency, "took over 1600 ms", now.VerySlow, before.Slow),
            ];

            // Without a past, only errors are never normal.
            foreach ((string effect, string verb, uint bits, uint earlier) in signals.Take(before.Count >= FailuresMin ? signals.Length : 1))
            {
                (Calls calls, Calls own) = (now.CallsOf(bits), before.CallsOf(earlier));

                // A fault that began just before the rollout shows only in the last calls.
                Calls[] references = [own, before.CallsOf(earlier, last: 4), effect == SignalNames.Errors ? errors : default];
                if (calls.Failed >= FailuresMin && references.MaxBy(static r => r.FailureRate) is var usual
                    && calls.Exceeds(usual.FailureRate, 2, Jump) && calls.DiffersFrom(usual))
                {
                    yield return new($"Calls to {method} {route}", effect, $"the last {calls} {verb}, against {own} before");
                }
            }
        }
    }

    /// <summary>For each way in which a call can go wrong, one bit per call. The newest is the lowest.</summary>
    internal readonly record struct Window(int Count, uint Errors, uint Refused, uint Redirected, uint Slow, uint VerySlow)
    {
        public Window With(int status, TimeSpan latency) => new(
            Math.Min(Count + 1, WindowCalls),
            Push(Errors, status >= RequestSignals.ClientClosedRequest),
            Push(Refused, status is >= 400 and < RequestSignals.ClientClosedRequest),
            Push(Redirected, status is >= 300 and < 400 and not 304),
            Push(Slow, latency.TotalMilliseconds > 800),
            Push(VerySlow, latency.TotalMilliseconds > 1600));

        public Calls CallsOf(uint bits, int last = WindowCalls) => new(Math.Min(Count, last), BitOperations.PopCount(bits << (WindowCalls - last)));

        private static uint Push(uint bits, bool isSet) => (bits << 1) | (isSet ? 1u : 0);
    }
}
