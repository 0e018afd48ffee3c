using Etcd.Protocol.Testing;

namespace Etcd.Client;

/// <summary>
/// Counts the consecutive failures of a long-running loop, such as one that reopens a stream, and waits for their
/// <see cref="Backoff"/>. A Polly retry does not fit, since it cannot reset its count. Not safe for concurrent use.
/// </summary>
internal sealed class RetryTimer(EtcdRetryOptions options, TimeProvider time)
{
    private int _failures;
    private int _skipped;

    /// <summary>Call this once the stream has worked.</summary>
    public void Reset() => (_failures, _skipped) = (0, 0);

    /// <summary>Whether to reopen the stream without waiting: after a refusal, until each endpoint has had an attempt.</summary>
    public bool TrySkip(EtcdException failure, int endpoints) => failure.Advice == RetryAdvice.Always && ++_skipped < endpoints;

    /// <summary>Waits; each failure in a row doubles the delay.</summary>
    public Task WaitAsync(CancellationToken cancellation) => WaitAsync(options.MaxDelay, cancellation);

    /// <summary>Waits; each failure in a row doubles the delay, up to this maximum.</summary>
    public Task WaitAsync(TimeSpan longest, CancellationToken cancellation)
    {
        TimeSpan pause = Backoff.Of(options).JitteredAfter(++_failures, time);
        return Task.Delay(pause < longest ? pause : longest, time.ForRetries, cancellation);
    }
}
