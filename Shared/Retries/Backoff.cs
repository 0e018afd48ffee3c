using Etcd.Protocol.Testing;

namespace Etcd.Client;

/// <summary>An exponential backoff: the delay starts at a base, and doubles with each failure up to a maximum.</summary>
internal readonly record struct Backoff(TimeSpan BaseDelay, TimeSpan MaxDelay)
{
    // Prevents an overflow.
    private const int DoublingsMax = 20;

    /// <summary>The backoff for background work that has no retry options, such as that of the configuration provider.</summary>
    public static Backoff Default => new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));

    public static Backoff Of(EtcdRetryOptions options) => new(options.BaseDelay, options.MaxDelay);

    /// <summary>Returns the delay after a number of consecutive failures. After the first, it is the base delay.</summary>
    public TimeSpan After(int failures)
    {
        TimeSpan delay = BaseDelay * Math.Pow(2, Math.Min(failures - 1, DoublingsMax));
        return delay < MaxDelay ? delay : MaxDelay;
    }

    /// <summary>Returns a random delay between half and all of <see cref="After"/>.</summary>
    public TimeSpan JitteredAfter(int failures, TimeProvider time) => After(failures) * (0.5 + (time.Random.NextDouble() / 2));
}
