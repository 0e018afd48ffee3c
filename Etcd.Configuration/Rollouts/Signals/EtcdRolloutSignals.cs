using System.Collections.Concurrent;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration;

/// <summary>
/// Counts an application's own successes and failures, so that a gradual rollout can compare them as it does HTTP responses. Get it from the
/// services after <c>AddEtcdConfiguration</c>. Thread-safe.
/// </summary>
/// <example>
/// <code>
/// static void OnCharged(EtcdRolloutSignals signals, bool isApproved) => signals.Record("payments", succeeded: isApproved);
/// </code>
/// </example>
public sealed class EtcdRolloutSignals
{
    private const long WindowSeconds = 30;

    private readonly ConcurrentDictionary<string, Counter> _counters = new(StringComparer.Ordinal);

    internal int NamesMax { private get; init; } = 32;

    internal TimeProvider Time { private get; set; } = TimeProvider.System;

    private long Second => Time.GetTimestamp() / Time.TimestampFrequency;

    /// <summary>Records the outcome of one operation.</summary>
    /// <param name="name">The kind of operation, one of a few fixed names. Beyond 32 names, further ones are counted together as <c>other</c>.</param>
    /// <param name="succeeded">Whether it succeeded.</param>
    public void Record(string name, bool succeeded)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        Add(name, new CallCounts(1, succeeded ? 0 : 1));
    }

    internal void Add(string name, CallCounts callCounts)
    {
        if (!_counters.TryGetValue(name, out Counter? counter))
            counter = _counters.GetOrAdd(_counters.Count < NamesMax || name is SignalNames.Http or SignalNames.SlowHttp ? name : "other", static _ => new Counter());
        counter.Add(callCounts, Second);
    }

    /// <summary>For each signal, all calls so far, and those of the last 30 to 60 seconds.</summary>
    internal Dictionary<string, (CallCounts All, CallCounts Recent)> Read() => _counters.ToDictionary(static c => c.Key, c => c.Value.Add(default, Second));

    /// <summary>For each signal, the calls in each of the last ten whole seconds, newest first.</summary>
    internal Dictionary<string, long[]> ReadSeconds() => _counters.ToDictionary(static c => c.Key, c => c.Value.Before(Second));

    internal void ForgetRecent()
    {
        foreach ((_, Counter counter) in _counters)
            counter.ForgetRecent();
    }

    private sealed class Counter
    {
        private readonly Lock _gate = new();
        private readonly (long Second, long Calls)[] _seconds = new (long, long)[11];
        private CallCounts _all;
        private CallCounts _open;
        private CallCounts _previous;
        private long _window;

        public void ForgetRecent()
        {
            lock (_gate)
                (_previous, _open) = (default, default);
        }

        public long[] Before(long now)
        {
            lock (_gate)
                return [.. Enumerable.Range(1, _seconds.Length - 1).Select(age => Array.Find(_seconds, s => s.Second == now - age).Calls)];
        }

        public (CallCounts All, CallCounts Recent) Add(CallCounts callCounts, long second)
        {
            lock (_gate)
            {
                ref (long Second, long Calls) slot = ref _seconds[second % _seconds.Length];
                slot = (second, (slot.Second == second ? slot.Calls : 0) + callCounts.Total);
                long window = second / WindowSeconds;
                if (window > _window)
                    (_previous, _open, _window) = (window == _window + 1 ? _open : default, default, window);
                (_all, _open) = (_all + callCounts, _open + callCounts);
                return (_all, _previous + _open);
            }
        }
    }
}
