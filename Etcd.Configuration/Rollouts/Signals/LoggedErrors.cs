using Etcd.Configuration.Formats;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Tracks the errors that a host logs. A library that rejects a value often just logs an error and keeps its old value. Errors
/// are distinguished by category and event ID. Their text may quote values, so it is never read. Thread-safe.
/// </summary>
internal sealed class LoggedErrors(TimeProvider time) : ILoggerProvider
{
    private const int KindsMax = 1_024;

    // Errors within a few seconds count as one occurrence, so that a few short outages do not look like a lasting fault.
    private const int OccurrenceSeconds = 6;
    private const int OccurrencesMin = 4;
    private const double ChanceMax = 0.001;

    // Errors are attributed to a change for only this long, because work that a listener starts inherits its execution context and
    // may run forever.
    private const int ChangeSeconds = 10;

    // The current change, by execution context and by thread. A callback that was registered with its own context, as YARP's is,
    // runs on the listeners' thread but not in their context.
    private static readonly AsyncLocal<Change?> Flow = new();

    [ThreadStatic]
    private static Change? _onThread;

    private readonly long _start = time.GetTimestamp();
    private readonly Lock _gate = new();
    private readonly Dictionary<Kind, Seen> _kinds = [];
    private Change? _stored;
    private Change? _candidate;

    /// <summary>The seconds since the host was built.</summary>
    public long Now => (long)time.GetElapsedTime(_start).TotalSeconds;

    public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

    /// <summary>Attributes errors in this execution context to a change of the settings, until the result is disposed of.</summary>
    public IDisposable BeginChange(bool isCandidate)
    {
        lock (_gate)
            return Flow.Value = _onThread = isCandidate ? _candidate = new(this, Now) : _stored = new(this, Now);
    }

    /// <summary>Forgets the errors that began with a candidate. Otherwise they would look normal the next time that it runs.</summary>
    public void ForgetSince(long second)
    {
        lock (_gate)
        {
            // If the candidate was withdrawn, the listeners run again immediately. If it was committed, its errors are now those of the
            // stored settings.
            (_stored, _candidate) = (_candidate ?? _stored, null);
            foreach (Kind kind in _kinds.Where(pair => pair.Value.First >= second).Select(static pair => pair.Key).ToList())
                _kinds.Remove(kind);
        }
    }

    /// <summary>See <see cref="HostBaseline.Errors"/>.</summary>
    public string[] Describe()
    {
        lock (_gate)
            return [.. _kinds.Keys.Select(static kind => kind.Hash)];
    }

    /// <summary>
    /// Finds the errors that were logged on receiving the candidate but not on receiving the stored settings, and new errors that
    /// keep recurring.
    /// </summary>
    /// <param name="second">When the host got the candidate.</param>
    /// <param name="predecessors">The past of a host that started with it.</param>
    public Symptom[] FindNewSince(long second, HostBaseline? predecessors = null)
    {
        lock (_gate)
        {
            long now = Now;
            IEnumerable<Kind> usual = _stored?.Errors ?? _kinds.Where(pair => pair.Value.First < second).Select(static pair => pair.Key);
            double shareOfTime = (now - second + 1.0) / (now + 1.0 + (predecessors?.LogSeconds ?? 0));
            return
            [
                .. from kind in _candidate?.Errors.Except(usual) ?? []
                   where !IsInherited(kind)
                   select new Symptom(kind.Subject, SignalNames.Errors, "it logged an error when it got the candidate", IsObjection: true),
                .. from pair in _kinds
                   let seen = pair.Value
                   where seen.First >= second && seen.Occurrences >= OccurrencesMin && Math.Pow(shareOfTime, seen.Seconds) < ChanceMax
                   let usualGap = (seen.Last - seen.First) / (seen.Seconds - 1.0)
                   where now - seen.Last <= 2 * usualGap && !IsInherited(pair.Key)
                   select new Symptom(pair.Key.Subject, SignalNames.Errors, "it keeps logging an error that it never logged before"),
            ];
        }

        bool IsInherited(Kind kind) => predecessors?.Errors?.Contains(kind.Hash) == true;
    }

    /// <summary>Names the errors so far that other instances have never logged.</summary>
    public string[] FindUnknownTo(HostBaseline predecessors)
    {
        lock (_gate)
            return [.. _kinds.Keys.Where(kind => !predecessors.Errors!.Contains(kind.Hash)).Select(static kind => kind.Logger)];
    }

    public void Dispose()
    {
    }

    private void Add(Kind kind)
    {
        lock (_gate)
        {
            long now = Now;
            if ((_onThread ?? Flow.Value) is { Errors.Count: < KindsMax } change && change.Owner == this && now - change.Start <= ChangeSeconds)
                change.Errors.Add(kind);
            if (_kinds.TryGetValue(kind, out Seen? seen))
                _kinds[kind] = seen.Again(now);
            else if (_kinds.Count < KindsMax)
                _kinds[kind] = new(First: now, Last: now, Seconds: 1, Occurrences: 1, LastOccurrence: now);
        }
    }

    private sealed record Seen(long First, long Last, int Seconds, int Occurrences, long LastOccurrence)
    {
        public Seen Again(long now) => now == Last ? this
            : now - LastOccurrence < OccurrenceSeconds ? this with { Last = now, Seconds = Seconds + 1 }
            : new(First, now, Seconds + 1, Occurrences + 1, now);
    }

    private sealed record Kind(string Category, int EventId)
    {
        public string Logger => $"{Category} (event {EventId})";

        public string Subject => $"The logger {Logger}";

        public string Hash => HostBaseline.HashOf($"{Category} {EventId}");
    }

    private sealed record Change(LoggedErrors Owner, long Start) : IDisposable
    {
        public HashSet<Kind> Errors { get; } = [];

        public void Dispose() => Flow.Value = _onThread = null;
    }

    // Our own errors and those of health checks are judged by other signals.
    private sealed class Logger(LoggedErrors errors, string category) : ILogger
    {
        private readonly bool _counts =
            !(category is "Etcd.Configuration" or "Etcd.Client" || category.StartsWith("Etcd.Client.", StringComparison.Ordinal)
                || category.StartsWith("Microsoft.Extensions.Diagnostics.HealthChecks", StringComparison.Ordinal));

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => _counts && logLevel is LogLevel.Error or LogLevel.Critical;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
                errors.Add(new(category, eventId.Id));
        }
    }
}
