using System.Diagnostics;

namespace Etcd.Utl.DataDirectories;

/// <summary>How long to wait for files that a running member has locked (--timeout).</summary>
/// <param name="limit">The longest wait; zero to wait for as long as it takes.</param>
internal sealed class LockWait(TimeSpan limit)
{
    // The interval at which bbolt tries again.
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    /// <summary>etcdutl's default.</summary>
    public static LockWait Default { get; } = new(TimeSpan.FromSeconds(10));

    /// <summary>Calls <paramref name="open"/> until nothing is locked any more.</summary>
    /// <typeparam name="T">What is opened.</typeparam>
    /// <param name="what">The file or folder, for the error.</param>
    /// <param name="open">Opens it; null if another process has locked it.</param>
    /// <exception cref="IOException">It is still locked.</exception>
    public T Open<T>(string what, Func<T?> open)
        where T : class
    {
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            if (open() is { } opened)
                return opened;

            if (limit > TimeSpan.Zero && Stopwatch.GetElapsedTime(began) >= limit)
                throw new IOException($"{what} is in use by a running member: timeout");

            Thread.Sleep(Interval);
        }
    }
}
