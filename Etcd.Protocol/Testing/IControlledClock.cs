using Grpc.Core;

namespace Etcd.Protocol.Testing;

/// <summary>
/// The SDK's test seam: a <see cref="TimeProvider"/> that also controls the transport, and must know when the SDK is busy. It is here because all
/// of the SDK's packages use it. Their versions may differ, so members can only be added, with a default.
/// </summary>
internal interface IControlledClock
{
    /// <summary>The time that calls take: real if they cross sockets.</summary>
    TimeProvider Network { get; }

    /// <summary>The same clock for a client, whose background timers must not pass for waits of its callers.</summary>
    TimeProvider ForClient => (TimeProvider)this;

    /// <summary>The source of jitter, and of the choice of endpoints.</summary>
    Random Random => Random.Shared;

    /// <summary>Wraps or replaces the transport to an endpoint.</summary>
    CallInvoker Connect(EndpointLink link, CallInvoker sockets);

    /// <summary>Renews a lease without a call, and returns its TTL; null if it takes a call.</summary>
    TimeSpan? TryRenew(Uri endpoint, long lease) => null;

    /// <summary>Keeps the clock from advancing whenever the condition holds, until the result is disposed of.</summary>
    IDisposable? HoldWhile(Func<bool> isBusy) => null;

    /// <summary>The same for the calling async method, which is busy unless it waits for this clock.</summary>
    IDisposable? HoldForCaller() => null;

    /// <summary>Starts background work that is busy while it occupies a thread.</summary>
    Task Track(Func<Task> start) => start();

    /// <summary>Called before a thread blocks on a task. A clock that has no other thread completes it here.</summary>
    void BeforeBlocking(Task task)
    {
    }
}

/// <summary>What a transport knows of an endpoint, and reports about it.</summary>
/// <param name="Address">The endpoint.</param>
/// <param name="Received">Counts bytes from the server, including its handshake.</param>
/// <param name="Refused">Notes that a connection could not be opened.</param>
/// <param name="Closed">Cancels all calls.</param>
internal sealed record EndpointLink(Uri Address, Action<int> Received, Action Refused, CancellationToken Closed);

internal static class ControlledClocks
{
    extension(TimeProvider time)
    {
        public IControlledClock? Control => time as IControlledClock;

        /// <summary>The clock for deadlines. An ordinary fake clock does not apply, since gRPC enforces them in real time.</summary>
        public TimeProvider ForDeadlines => time.Control?.Network ?? TimeProvider.System;

        /// <summary>The clock for retry delays, timeouts of I/O and the health of endpoints.</summary>
        public TimeProvider ForRetries => time.Control?.Network ?? time;

        public Random Random => time.Control?.Random ?? Random.Shared;

        /// <inheritdoc cref="IControlledClock.Track"/>
        public Task Track(Func<Task> start) => time.Control?.Track(start) ?? start();

        /// <summary>Blocks on work that never returns to the caller's synchronization context.</summary>
        public void Block(ValueTask work)
        {
            Task task = work.AsTask();
            time.Control?.BeforeBlocking(task);
            task.GetAwaiter().GetResult();
        }

        /// <summary>The present, to be compared with a deadline.</summary>
        public DateTime DeadlineNow => time.ForDeadlines.GetUtcNow().UtcDateTime;
    }

    extension(IServiceProvider services)
    {
        /// <summary>For the timeouts and retries of hosted services that ignore the application's clock.</summary>
        public TimeProvider DeadlineClock => (services.GetService(typeof(IControlledClock)) as IControlledClock)?.Network ?? TimeProvider.System;
    }
}
