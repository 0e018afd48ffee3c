using System.IO.Hashing;
using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>A range of committed entries of one term. The term may have more entries before and after the range.</summary>
/// <param name="Term">The term.</param>
/// <param name="First">The first entry.</param>
/// <param name="Last">The last entry.</param>
/// <param name="Fingerprint">
/// A hash of the entry after <paramref name="First"/>; zero if unknown. A term begins with an empty entry, and the next has a unique request ID.
/// </param>
internal readonly record struct TermSpan(Term Term, LogIndex First, LogIndex Last, uint Fingerprint)
{
    public static uint FingerprintOf(in Entry second) => XxHash32.HashToUInt32(second.Data.Span);

    /// <summary>Whether no log can contain both.</summary>
    public bool Contradicts(in TermSpan other) =>
        Term < other.Term ? Last >= other.First
        : Term > other.Term ? other.Last >= First
        : First == other.First && Fingerprint != 0 && other.Fingerprint != 0 && Fingerprint != other.Fingerprint;
}
