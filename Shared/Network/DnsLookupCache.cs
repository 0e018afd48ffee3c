using System.Net.Sockets;

namespace Etcd.Server.Primitives;

/// <summary>
/// Runs one DNS lookup per name at a time, and falls back to the last answer while the DNS server is slow or fails (RFC 8767). "No such host" is an
/// answer too: the address may belong to another machine by now. Thread-safe. The SDK compiles this file too.
/// </summary>
/// <param name="lookUp">Starts a lookup without blocking. It fails with a <see cref="SocketException"/>.</param>
/// <param name="clock">The clock.</param>
internal sealed class DnsLookupCache<T>(Func<string, Task<T>> lookUp, TimeProvider clock)
{
    private const int NamesMax = 4096;

    private readonly Dictionary<string, Name> _names = new(StringComparer.OrdinalIgnoreCase);
    private readonly Lock _gate = new();

    /// <summary>How long a caller waits for a fresh answer if there is an older one. Well below the timeouts for connecting.</summary>
    public static TimeSpan FreshResultTimeout { get; } = TimeSpan.FromMilliseconds(500);

    /// <param name="key">What to look up.</param>
    /// <param name="onStale">Called if the result is an earlier lookup's.</param>
    /// <param name="cancellation">Ends the wait. The lookup continues for later callers.</param>
    public async Task<T> GetAsync(string key, Action<string>? onStale, CancellationToken cancellation)
    {
        (Name name, Task<T> fresh, Task<T>? last, bool isFailing) = Join(key);
        if (last is null)
            return await fresh.WaitAsync(cancellation).ConfigureAwait(false);

        if (!isFailing)
            await ((Task)fresh).WaitAsync(FreshResultTimeout, clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        cancellation.ThrowIfCancellationRequested();
        if (IsAnswer(fresh))
            return await fresh.ConfigureAwait(false);

        lock (_gate)
            name.IsFailing |= name.Running == fresh;

        T stale = await last.ConfigureAwait(false);
        onStale?.Invoke(key);
        return stale;
    }

    private static bool IsAnswer(Task<T> lookup) => lookup.IsCompletedSuccessfully
        || lookup.Exception?.InnerException is SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.NoData };

    private (Name Name, Task<T> Fresh, Task<T>? Last, bool IsFailing) Join(string key)
    {
        lock (_gate)
        {
            if (!_names.TryGetValue(key, out Name? name))
            {
                if (_names.Count >= NamesMax && _names.Where(static n => n.Value.Running is not { IsCompleted: false }).ToArray() is { Length: > 0 } idle)
                    _names.Remove(idle.MinBy(static n => n.Value.UsedAt).Key);

                _names[key] = name = new Name();
            }

            if (name.Running is { IsCompleted: true } ended)
                (name.Last, name.IsFailing, name.Running) = (IsAnswer(ended) ? ended : name.Last, !IsAnswer(ended), null);

            name.UsedAt = clock.GetTimestamp();
            return (name, name.Running ??= Observed(lookUp(key)), name.Last, name.IsFailing);
        }
    }

    // All callers may have left when it fails.
    private static Task<T> Observed(Task<T> lookup)
    {
        _ = lookup.ContinueWith(static t => t.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
        return lookup;
    }

    private sealed class Name
    {
        public Task<T>? Running { get; set; }

        public Task<T>? Last { get; set; }

        /// <summary>Whether the previous lookup failed or the running one is overdue, so that waiting is pointless.</summary>
        public bool IsFailing { get; set; }

        public long UsedAt { get; set; }
    }
}
