using Etcd.Bench.Compare;

namespace Etcd.Bench.Faults.Neighbor;

/// <summary>One flood: what the quiet user saw, and how many of the noisy user's requests succeeded and failed.</summary>
internal sealed record FloodFigures(string Name, QuietFigures Quiet, long Succeeded, long Failed);

/// <summary>All floods on one side.</summary>
/// <param name="Side">The server.</param>
/// <param name="Floods">In their order, after a period without one.</param>
/// <param name="Recovery">From the last compaction until every member accepted a large put; null if that did not happen within a minute.</param>
/// <param name="HaveEqualHashes">Whether the members had the same data at the end.</param>
internal sealed record NeighborFigures(Side Side, IReadOnlyList<FloodFigures> Floods, TimeSpan? Recovery, bool HaveEqualHashes)
{
    /// <summary>The reasons to fail the command. Latencies depend on the machine, so they are only reported.</summary>
    public IEnumerable<string> Violations()
    {
        string?[] harms =
        [
            .. Floods.Select(flood => flood.Quiet.Failed > 0 ? $"{flood.Name}: {flood.Quiet.Failed} of the quiet user's calls failed" : null),
            .. Floods.Select(flood => flood.Quiet.LostLease ? $"{flood.Name}: the quiet user lost its lease" : null),
            Recovery is null ? "the cluster refuses writes after the compaction" : null,
            HaveEqualHashes ? null : "the members' hashes differ",
        ];
        return Side.Name == Side.Ours ? harms.OfType<string>() : [];
    }
}
