using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime;

namespace Etcd.Configuration.Reporting;

/// <summary>
/// Finds the methods that have read a setting only once while the host runs. Such a method may keep the value, as a singleton
/// or a cached pipeline does. Thread-safe.
/// <para>Only the stack identifies the reader, and walking it is too slow for every read. But a method first runs right after
/// its JIT compilation, on the same thread, so only reads that follow a compilation are inspected. Precompiled code therefore
/// goes unnoticed. The result can only change an effect from "in effect" to "unknown", never the reverse.</para>
/// </summary>
internal sealed class OneTimeReads
{
    // Inspection ends after this many reads of methods that are known to repeat.
    private const int KnownReadsMax = 16;

    // Other reads are inspected only to detect that a method reads again. The limit keeps a busy reader from paying for that
    // forever.
    private const int SearchesPerValue = 256;

    // One run of a method may test a value and then read it.
    private const int ReadsPerRunMax = 3;

    [ThreadStatic]
    private static (long Compiled, int ReadsLeft) _thread;

    private readonly ConcurrentDictionary<string, Sites> _names = new(StringComparer.OrdinalIgnoreCase);

    /// <returns>The reading method if it was not known to repeat; otherwise null.</returns>
    public string? Add(string name, string? value)
    {
        int readsLeft = JitInfo.GetCompiledMethodCount(currentThread: true) != _thread.Compiled ? KnownReadsMax : _thread.ReadsLeft;
        if (readsLeft == 0 && !(_names.TryGetValue(name, out Sites? known) && known.Searches(value)))
            return null;

        string site = FindSite();
        bool isNews = _names.GetOrAdd(name, static _ => new()).Add(site, value);
        _thread = (JitInfo.GetCompiledMethodCount(currentThread: true), isNews && readsLeft > 0 ? readsLeft : Math.Max(0, readsLeft - 1));
        return isNews ? site : null;
    }

    /// <summary>Whether a background service is reading. It starts on the pool, before or after the host has started.</summary>
    public static bool IsInWorker() => Thread.CurrentThread.IsThreadPoolThread && new StackTrace(fNeedFileInfo: false).GetFrames()
        .Any(static frame => DiagnosticMethodInfo.Create(frame)?.DeclaringTypeName?.Contains("+<ExecuteAsync>", StringComparison.Ordinal) == true);

    /// <summary>Forgets a read that has turned out to be part of an enumeration.</summary>
    public void TakeBack(string name, string site) => _names[name].Remove(site);

    /// <summary>Names a method whose only read had a value that is not current; null if there is none.</summary>
    public string? FindOutdated(string name, Func<string?, bool> isCurrent) => _names.GetValueOrDefault(name)?.FindOutdated(isCurrent);

    private static string FindSite()
    {
        DiagnosticMethodInfo?[] frames = [.. new StackTrace(fNeedFileInfo: false).GetFrames().Select(DiagnosticMethodInfo.Create)];
        DiagnosticMethodInfo? reader = Array.Find(frames, static frame => frame is { DeclaringTypeName: { } type, DeclaringAssemblyName: { } assembly }
            && !assembly.StartsWith("Etcd.Configuration,", StringComparison.Ordinal)
            && !type.StartsWith("Microsoft.Extensions.Configuration.", StringComparison.Ordinal) && !type.StartsWith("System.", StringComparison.Ordinal));

        // Distinguish reads during the construction of a singleton, which may share a helper method with code that reads repeatedly.
        return $"{reader?.DeclaringTypeName}.{reader?.Name}{(frames.Any(static frame => frame?.Name == "VisitRootCache") ? " in a singleton" : "")}";
    }

    private sealed class Sites
    {
        private readonly Dictionary<string, (string? Value, int Reads)> _singles = [];
        private readonly HashSet<string> _repeating = [];
        private (string? Value, int Searches) _latest;

        public bool Searches(string? value)
        {
            if (_singles.Count == 0)
                return false;
            lock (_singles)
            {
                _latest = (value, _latest.Value == value ? Math.Min(_latest.Searches, SearchesPerValue) + 1 : 1);
                return _latest.Searches <= SearchesPerValue;
            }
        }

        public bool Add(string site, string? value)
        {
            lock (_singles)
            {
                if (_repeating.Contains(site))
                    return false;
                _singles.Remove(site, out (string? Value, int Reads) earlier);
                if (earlier.Reads == 0 || (earlier.Value == value && earlier.Reads < ReadsPerRunMax))
                    _singles[site] = (value, earlier.Reads + 1);
                else
                    _repeating.Add(site);
                return true;
            }
        }

        public void Remove(string site)
        {
            lock (_singles)
                _singles.Remove(site);
        }

        public string? FindOutdated(Func<string?, bool> isCurrent)
        {
            lock (_singles)
                return _singles.Where(single => !isCurrent(single.Value.Value)).Select(static single => single.Key).Min(StringComparer.Ordinal);
        }
    }
}
