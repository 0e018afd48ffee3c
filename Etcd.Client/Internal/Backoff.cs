using Etcd.Protocol.Testing;

namespace Etcd.Client;

/// <summary>Backoff for a stream that is reopened in a loop. Not safe for concurrent use.</summary>
internal sealed class Backoff(EtcdRetryOptions options, TimeProvider time)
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
        TimeSpan pause = Jittered(options, time, _failures++);
        return Task.Delay(pause < longest ? pause : longest, time.ForRetries, cancellation);
    }

    /// <summary>A random delay between half and all of a time that doubles with each failure, up to the maximum.</summary>
    public static TimeSpan Jittered(EtcdRetryOptions options, TimeProvider time, int failures)
    {
        TimeSpan longest = options.BaseDelay * Math.Pow(2, Math.Min(failures, 20));
        if (longest > options.MaxDelay)
            longest = options.MaxDelay;
        return longest * (0.5 + (time.Random.NextDouble() / 2));
    }
}
