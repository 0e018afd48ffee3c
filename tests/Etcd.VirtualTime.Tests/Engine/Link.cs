namespace Etcd.VirtualTime.Tests.Engine;

/// <summary>How far a process is from the cluster, and how slowly it starts. The default is a warm process on the members' machine.</summary>
/// <param name="Latency">Added to each message, in both directions.</param>
/// <param name="ColdStart">How long after its first call a client's connection carries anything: for compiling, DNS and handshakes.</param>
public readonly record struct Link(TimeSpan Latency, TimeSpan ColdStart)
{
    /// <summary>A slow link for every third seed, with a round trip of up to 150 ms. It draws no random number, so other seeds run as without it.</summary>
    public static Link Of(int seed) =>
        seed % 3 != 0 ? default : new(TimeSpan.FromMilliseconds(15 * (1 + (seed % 5))), TimeSpan.FromMilliseconds(250 * (seed % 4)));
}
