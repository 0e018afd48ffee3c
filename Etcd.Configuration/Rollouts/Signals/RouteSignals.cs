using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Keeps the outcomes of each route's last 128 calls, so that a route with little traffic cannot hide among the others. The window is
/// counted in calls, so it needs no clock and suits any rate. Thread-safe.
/// </summary>
internal sealed class RouteSignals
{
    private const int RoutesMax = 4_096;

    private readonly Lock _gate = new();
    private Dictionary<RouteKey, RouteWindow> _routes = [];

    public void Add(string method, string route, int status, TimeSpan latency)
    {
        lock (_gate)
        {
            RouteKey key = _routes.Count < RoutesMax || _routes.ContainsKey(new(method, route)) ? new(method, route) : RouteKey.Further;
            _routes[key] = _routes.GetValueOrDefault(key).With(status, latency);
        }
    }

    public Dictionary<RouteKey, RouteWindow> Read()
    {
        lock (_gate)
            return new(_routes);
    }

    /// <summary>Forgets the calls since <paramref name="earlier"/> was read.</summary>
    public void Restore(Dictionary<RouteKey, RouteWindow> earlier)
    {
        lock (_gate)
            _routes = new(earlier);
    }
}

/// <summary>An HTTP method and a route template.</summary>
internal readonly record struct RouteKey(string Method, string Template)
{
    public const string AnyMethod = "ANY";

    public static readonly RouteKey Further = new(AnyMethod, "further route");

    public string Hash => HostBaseline.HashOf($"{Method} {Template}");

    /// <summary>The name for reports. It leaves out tokens, because the path of a webhook is often its secret.</summary>
    public override string ToString() =>
        $"{Method} {string.Join('/', Template.Split('/').Select(static part => part.Length >= 16 && part.Any(char.IsAsciiDigit) ? "..." : part))}";
}

/// <summary>The outcomes of a route's last calls, as one bit mask for each kind of problem. The lowest bit is the newest call.</summary>
internal readonly record struct RouteWindow(long Total, UInt128 Errors, UInt128 Refused, UInt128 Redirected, UInt128 Slow, UInt128 VerySlow)
{
    private const int CallsMax = 128;

    public RouteWindow With(int status, TimeSpan latency) => new(
        Total + 1,
        Push(Errors, status >= RequestSignals.ClientClosedRequest),
        Push(Refused, status is >= 400 and < RequestSignals.ClientClosedRequest),
        Push(Redirected, status is >= 300 and < 400 and not 304),
        Push(Slow, latency.TotalMilliseconds > 800),
        Push(VerySlow, latency.TotalMilliseconds > 1600));

    /// <summary>The calls since the route had <paramref name="total"/>, once for each kind of problem. There must be at least one.</summary>
    public CallCounts[] CallsSince(long total) =>
        [Last(Total - total, Errors), Last(Total - total, Refused), Last(Total - total, Redirected), Last(Total - total, VerySlow)];

    /// <summary>
    /// See <see cref="HostBaseline.Routes"/>. It uses half the limit for latency, so that a route that is already close to the limit is not
    /// flagged for a tiny increase.
    /// </summary>
    public long[] ToUsual() => [Math.Min(Total, CallsMax), Usual(Errors), Usual(Refused), Usual(Redirected), Usual(Slow)];

    private static UInt128 Push(UInt128 bits, bool isSet) => (bits << 1) | (isSet ? 1u : 0);

    private CallCounts Last(long calls, UInt128 bits)
    {
        int count = (int)Math.Min(Math.Min(calls, Total), CallsMax);
        return new(count, (long)UInt128.PopCount(bits << (CallsMax - count)));
    }

    // A fault that began just before the rollout shows only in the last calls. It counts as if it had lasted for the whole window.
    private long Usual(UInt128 bits)
    {
        CallCounts all = Last(CallsMax, bits);
        return Math.Max(all.Failed, Math.Max(Extrapolate(Last(32, bits)), Extrapolate(Last(4, bits))));

        long Extrapolate(CallCounts recent) => recent.Failed < 3 ? 0 : all.Total * recent.Failed / recent.Total;
    }
}
