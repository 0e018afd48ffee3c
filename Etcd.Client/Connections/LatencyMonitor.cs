using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// Sets and clears <see cref="Endpoint.IsFar"/>. It times health checks, because the duration of a call includes Raft's round trips, which would
/// draw all readers to the leader. Calls start the measurements, so a short-lived or idle client makes none. Safe for concurrent use.
/// </summary>
internal sealed class LatencyMonitor(EndpointPool pool, TimeProvider time, ILogger log)
{
    private const int ProbesPerRound = 5;

    // One slow round may be a burst of load. Two in a row mean that the member has moved, or that its link has become slow.
    private const int RoundsKept = 2;

    // The first calls of a process are slowed by compilation.
    private static readonly TimeSpan FirstInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IntervalMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(0.5);

    private Dictionary<Endpoint, TimeSpan[]> _minimums = [];
    private TimeSpan _interval = FirstInterval;
    private long _dueAt = time.ForRetries.TimestampAfter(FirstInterval);

    /// <summary>Starts a round of measurements in the background, if one is due.</summary>
    public void OnCall(long now)
    {
        long due = Volatile.Read(ref _dueAt);
        if (now >= due && Interlocked.CompareExchange(ref _dueAt, long.MaxValue, due) == due)
            _ = Background.Run(MeasureAsync);
    }

    private async Task MeasureAsync()
    {
        IReadOnlyList<Endpoint> endpoints = pool.All;
        Sample[] samples = [.. (await Task.WhenAll(endpoints.Select(SampleAsync)).ConfigureAwait(false)).OfType<Sample>()];
        _minimums = endpoints.ToDictionary(static endpoint => endpoint, endpoint => _minimums.GetValueOrDefault(endpoint, []));
        foreach (Sample sample in samples)
            _minimums[sample.Endpoint] = [.. _minimums[sample.Endpoint].TakeLast(RoundsKept - 1), sample.Minimum];
        if (samples.Length > 0)
            Classify(samples);

        _interval = _interval * 2 < IntervalMax ? _interval * 2 : IntervalMax;
        Volatile.Write(ref _dueAt, time.ForRetries.TimestampAfter(_interval));
    }

    /// <summary>
    /// Marks endpoints as near or far. An endpoint becomes far only if its fastest round trip is well above another endpoint's
    /// median. Noise raises the median, so it never excludes an endpoint. An endpoint is near again once it is close to the fastest
    /// round trip of all.
    /// </summary>
    private void Classify(Sample[] samples)
    {
        TimeSpan farAbove = (samples.Min(static sample => sample.Median) * 1.5) + Margin;
        TimeSpan nearUpTo = (samples.Min(sample => _minimums[sample.Endpoint].Min()) * 1.25) + (Margin / 2);
        foreach (Endpoint endpoint in samples.Select(static sample => sample.Endpoint))
        {
            TimeSpan distance = _minimums[endpoint].Min();
            bool isFar = distance > (endpoint.IsFar ? nearUpTo : farAbove);
            if (isFar == endpoint.IsFar)
                continue;
            endpoint.IsFar = isFar;
            ClientLog.EndpointDistance(log, endpoint.Address.Text, isFar ? "no longer" : "again", distance.TotalMilliseconds);
        }
    }

    /// <returns>Null if the endpoint does not respond.</returns>
    private async Task<Sample?> SampleAsync(Endpoint endpoint)
    {
        var roundTrips = new TimeSpan[ProbesPerRound];
        for (int i = 0; i < roundTrips.Length; i++)
        {
            long started = time.ForDeadlines.GetTimestamp();
            if (endpoint.IsHung || !await EndpointProbe.RespondsAsync(endpoint).ConfigureAwait(false))
                return null;
            roundTrips[i] = time.ForDeadlines.GetElapsedTime(started);
        }

        Array.Sort(roundTrips);
        return new Sample(endpoint, roundTrips[0], roundTrips[ProbesPerRound / 2]);
    }

    private sealed record Sample(Endpoint Endpoint, TimeSpan Minimum, TimeSpan Median);
}
