using System.Collections.Immutable;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Engine;

namespace Etcd.Simulation.Volumes;

/// <summary>Every entry that a volume has committed, including those that it has compacted or never saw. Immutable.</summary>
/// <param name="Entries">The term of each entry, and a hash of the log up to it.</param>
/// <param name="Inherited">The entries up to here may have come in a snapshot, so the member need not know their terms.</param>
internal sealed record CommittedLog(ImmutableList<(Term Term, ulong Hash)> Entries, int Inherited)
{
    public static CommittedLog Empty { get; } = new([], 0);

    public int Count => Entries.Count;

    /// <summary>Adds the next entry; skips any other.</summary>
    public CommittedLog With(Entry entry)
    {
        if ((int)entry.Index.Value != Count + 1)
            return this;

        ulong hash = Fnv.Of(entry.Data.Span, Fnv.Of(entry.Term.Value, Count == 0 ? Fnv.Start : Entries[^1].Hash));
        return this with { Entries = Entries.Add((entry.Term, hash)) };
    }

    public CommittedLog Through(LogIndex index) => this with { Entries = Entries.GetRange(0, Math.Min(Count, (int)index.Value)) };

    /// <summary>The log of a member that installs a snapshot of this one.</summary>
    public CommittedLog AsSnapshot(LogIndex index) => Through(index) with { Inherited = (int)index.Value };

    public bool Contradicts(CommittedLog other) => Math.Min(Count, other.Count) is > 0 and var both && DiffersAt(other, both);

    /// <summary>Whether the logs part at an entry that both members have committed themselves, like the one before it.</summary>
    public bool ProvablyContradicts(CommittedLog other) => Contradicts(other) && !DiffersAt(other, Math.Max(Inherited, other.Inherited) + 1);

    private bool DiffersAt(CommittedLog other, int index) =>
        index > Math.Min(Count, other.Count) || Entries[index - 1].Hash != other.Entries[index - 1].Hash;
}
