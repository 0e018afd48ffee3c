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

    private readonly Lock _gate = new();
    private Dictionary<(string Method, string Route), RouteWindow> _routes = [];

    public void Add(string method, string route, int status, TimeSpan latency)
    {
        lock (_gate)
        {
            (string, string) key = _routes.Count < RoutesMax || _routes.ContainsKey((method, route)) ? (method, route) : ("any", "further route");
            _routes[key] = _routes.GetValueOrDefault(key).With(status, latency);
        }
    }

    public Dictionary<(string Method, string Route), RouteWindow> Read()
    {
        lock (_gate)
            return new(_routes);
    }

    /// <summary>Replaces the windows, and returns the previous ones.</summary>
    public Dictionary<(string Method, string Route), RouteWindow> Exchange(Dictionary<(string Method, string Route), RouteWindow> routes)
    {
        lock (_gate)
            return Interlocked.Exchange(ref _routes, routes);
    }

    /// <summary>
    /// The outcomes of a route's last 32 calls, as one bit mask for each kind of problem. The lowest bit is the newest call.
    /// </summary>
    internal readonly record struct RouteWindow(long Total, uint Errors, uint Refused, uint Redirected, uint Slow, uint VerySlow)
    {
        public RouteWindow With(int status, TimeSpan latency) => new(
            Total + 1,
            Push(Errors, status >= RequestSignals.ClientClosedRequest),
            Push(Refused, status is >= 400 and < RequestSignals.ClientClosedRequest),
            Push(Redirected, status is >= 300 and < 400 and not 304),
            Push(Slow, latency.TotalMilliseconds > 800),
            Push(VerySlow, latency.TotalMilliseconds > 1600));

        public CallCounts CallsOf(uint bits, int last = WindowCalls) => new(Math.Min(Total, last), BitOperations.PopCount(bits << (WindowCalls - last)));

        private static uint Push(uint bits, bool isSet) => (bits << 1) | (isSet ? 1u : 0);
    }
}
