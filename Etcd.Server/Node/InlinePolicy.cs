namespace Etcd.Server.Node;

/// <summary>
/// Decides which of the node's work a thread may do inline, instead of waking the thread that owns it. At a small load, a wake-up costs
/// more CPU than the request.
/// <para>Threads that carry heartbeats, ticks or sockets must never wait for the disk or do work that grows with the data. Applying
/// an entry can do both, whatever its size, so they never apply. Nor do they sync: that would save a single client 8% CPU, but cost
/// 2 to 16 clients a third more, and a stalled disk would block every connection.</para>
/// </summary>
internal static class InlinePolicy
{
    // More would delay the thread's own work by longer than a wake-up takes: 32 saves about 6% CPU but loses as much throughput.
    private const int ItemsMax = 16;

    /// <summary>
    /// Whether the log thread may apply the entries that its sync has committed. Only on a sole voter: in a cluster, a slow entry would
    /// delay the writes that the other members need for their quorum.
    /// </summary>
    /// <param name="isSoleVoter">Whether this member is the only voter.</param>
    /// <param name="hasWrites">Whether further writes are queued; applying then overlaps with their sync.</param>
    /// <param name="entries">The number of entries that are committed and not applied.</param>
    public static bool MayApplyOnLogThread(bool isSoleVoter, bool hasWrites, long entries) =>
        isSoleVoter && !hasWrites && entries <= ItemsMax;

    /// <summary>Whether the thread that has applied or confirmed some requests may also send their responses.</summary>
    public static bool MayCompleteInline<T>(List<T> answers)
        where T : class, IPendingCompletion =>
        answers.Count is > 0 and <= ItemsMax && answers.TrueForAll(static answer => answer.MayRunInline);
}
