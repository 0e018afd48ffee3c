namespace Etcd.Testing;

/// <summary>Picks random ports. A port may already be in use, which shows when the server starts.</summary>
internal static class FreePorts
{
    /// <summary>How often to try other ports.</summary>
    public const int Attempts = 5;

    // Below the range that systems use for outgoing connections, so that none of those can take the port while the server is stopped.
    // This repository's other tests reserve the ports from 20,000 on.
    private const int First = 10_200;
    private const int End = 20_000;

    public static int Any() => Random.Shared.Next(First, End);

    /// <summary>Different ports, starting at a random one.</summary>
    public static int[] Any(int count)
    {
        int first = Random.Shared.Next(First, End - count);
        return [.. Enumerable.Range(first, count)];
    }
}
