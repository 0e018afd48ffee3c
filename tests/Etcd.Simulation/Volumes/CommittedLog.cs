using System.Collections.Immutable;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Engine;

namespace Etcd.Simulation.Volumes;

/// <summary>Every entry that a volume has committed, including those that it has compacted or never saw. Immutable.</summary>
/// <param name="Entries">The term of each entry, and a hash of the log up to it.</param>
/// <param name="Start">The index before the first entry, which only a recovery raises.</param>
/// <param name="Recovery">The member at which that recovery ran.</param>
internal sealed record CommittedLog(ImmutableList<(Term Term, ulong Hash)> Entries, ulong Start = 0, MemberId Recovery = default)
{
    // A request carries the newest terms only.
    private const int TermsSent = 64;

    public static CommittedLog Empty { get; } = new([]);

    public ulong Last => Start + (ulong)Entries.Count;

    /// <summary>Adds the next entry; skips any other.</summary>
    public CommittedLog With(Entry entry) => entry.Index.Value != Last + 1 ? this : this with
    {
        Entries = Entries.Add((entry.Term, Fnv.Of(entry.Data.Span, Fnv.Of(entry.Term.Value, Entries.IsEmpty ? Fnv.Start : Entries[^1].Hash)))),
    };

    public CommittedLog Through(LogIndex index) => index.Value < Start ? Empty : this with { Entries = Entries.GetRange(0, (int)(Math.Min(Last, index.Value) - Start)) };

    public Term TermAt(LogIndex index) => Entries[(int)(index.Value - Start) - 1].Term;

    public bool Contradicts(CommittedLog other) => Recovery != other.Recovery
        ? Last > 0 && other.Last > 0
        : Math.Min(Entries.Count, other.Entries.Count) is > 0 and var both && Entries[both - 1].Hash != other.Entries[both - 1].Hash;

    /// <summary>Whether the terms in a response of the other log's member show that it continues this one, within one epoch.</summary>
    public bool IsProvablyContinuedBy(CommittedLog other) => Recovery == other.Recovery && !Contradicts(other) && Last <= other.Last
        && Entries.CountBy(static e => e.Term).Any(static term => term.Key.Value > 1 && term.Value > 1)
        && Entries[^1].Term.Epoch == other.Entries[^1].Term.Epoch && other.Entries.DistinctBy(static e => e.Term).Count() <= TermsSent;
}
