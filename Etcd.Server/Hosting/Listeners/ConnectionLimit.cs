using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// Limits the number of open client connections on all ports together. Further ones are closed immediately, so that their clients
/// turn to another member. (etcd leaves them waiting until others close.) Thread-safe.
/// </summary>
/// <param name="max">The number of connections that the file descriptor limit allows.</param>
/// <param name="admit">Reserves the memory of a connection; returns null if there is not enough.</param>
/// <param name="refused">Counts a connection beyond the limit.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Logs that the limit was reached.</param>
internal sealed class ConnectionLimit(int max, Func<ConnectionContext, IDisposable?> admit, Action? refused, TimeProvider time, ILogger logger)
{
    // Read once, because reading the limit opens a file.
    private readonly int? _files = FileDescriptorLimit.Current;

    // Throttled, because refused clients retry constantly.
    private readonly LoggerThrottle _line = new(time, TimeSpan.FromMinutes(10));

    private int _open;

    /// <inheritdoc cref="EtcdListenerOptions.ConnectionsHeadroom"/>
    public int Headroom { get; init; }

    /// <summary>Takes a slot. Returns false if no slot is free.</summary>
    public bool TryEnter()
    {
        int open = Interlocked.Increment(ref _open);
        if (open > max && _line.IsDue())
            ListenerLogMessages.LimitReached(logger, max, _files);
        if (open - Headroom <= max)
            return true;

        Leave();
        refused?.Invoke();
        return false;
    }

    /// <summary>Reserves the memory of a connection that has a slot.</summary>
    /// <returns>A connection that releases the slot and the memory when it is disposed of; null if there is not enough memory.</returns>
    public ConnectionContext? Admit(ConnectionContext connection) => admit(connection) is { } memory ? new CountedConnection(connection, this, memory) : null;

    /// <summary>Releases a slot.</summary>
    public void Leave() => Interlocked.Decrement(ref _open);
}
