using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle.History;

/// <summary>
/// A summary of the committed log, with one span per term, that is kept after the entries are purged. Members that return to an
/// older state begin a new term, so two histories of one cluster have different summaries (docs/internals/raft.md, A
/// rolled-back volume). A gap can hide a difference, but never suggests a false one. Thread-safe.
/// </summary>
/// <param name="known">The spans that an earlier process has saved, oldest first.</param>
internal sealed class CommittedTerms(IEnumerable<TermSpan> known) : ICommittedTerms
{
    // An election per hour for seven years, in about 2 MB.
    private const int SpansMax = 65_536;
    private const int PeersMax = 256;

    private static readonly Comparer<TermSpan> ByTerm = Comparer<TermSpan>.Create(static (a, b) => a.Term.Value.CompareTo(b.Term.Value));

    private readonly List<TermSpan> _spans = [.. known];
    private readonly Dictionary<MemberId, TermSpan[]> _elsewhere = [];
    private readonly Lock _gate = new();

    /// <summary>The newest spans, oldest first.</summary>
    public TermSpan[] Newest(int count = SpansMax)
    {
        lock (_gate)
            return [.. _spans.Skip(_spans.Count - count)];
    }

    /// <summary>The newest spans, and as many from a peer's newest term on. The end of its log may have a term that had two leaders.</summary>
    public TermSpan[] NewestAndFrom(TermSpan theirs, int count)
    {
        lock (_gate)
        {
            int found = _spans.BinarySearch(theirs, ByTerm);
            return [.. _spans.Skip(found < 0 ? ~found : found).Take(count).Union(_spans.Skip(_spans.Count - count)).Order(ByTerm)];
        }
    }

    /// <inheritdoc/>
    public void Add(ReadOnlySpan<Entry> entries)
    {
        if (entries.IsEmpty)
            return;

        lock (_gate)
        {
            foreach (ref readonly Entry entry in entries)
                Add(entry);
        }
    }

    /// <summary>Finds a span of this member that contradicts one of another member's spans.</summary>
    public TermSpan? FindContradiction(IReadOnlyList<TermSpan> others)
    {
        lock (_gate)
        {
            foreach (TermSpan other in others)
            {
                // Terms and indexes rise together, so the nearest terms decide.
                int found = _spans.BinarySearch(other, ByTerm);
                int near = found < 0 ? ~found : found;
                for (int i = Math.Max(0, near - 1); i <= near + 1 && i < _spans.Count; i++)
                {
                    if (_spans[i].Contradicts(other))
                        return _spans[i];
                }
            }
        }

        return null;
    }

    /// <summary>Notes what a peer with the same history has committed. This member may not have applied that peer's addition yet.</summary>
    public void NoteCommitted(MemberId peer, TermSpan[] newest)
    {
        lock (_gate)
        {
            if (_elsewhere.Count == PeersMax)
                _elsewhere.Clear();

            _elsewhere[peer] = newest;
        }
    }

    /// <inheritdoc/>
    public void AddSnapshot(Snapshot snapshot)
    {
        LogIndex last = snapshot.Index;
        lock (_gate)
        {
            foreach (TermSpan theirs in snapshot.SenderTerms.Where(span => span.First <= last))
            {
                TermSpan span = theirs.Last <= last
                    ? theirs
                    : theirs with { Last = last, Fingerprint = theirs.First < last ? theirs.Fingerprint : 0 };
                TermSpan own = _spans.Count > 0 ? _spans[^1] : default;
                if (span.Last <= own.Last)
                    continue;

                if (span.Term == own.Term)
                    _spans[^1] = own.First == span.First && span.Fingerprint != 0 ? span : own with { Last = span.Last };
                else if (span.Term > own.Term && span.First > own.Last)
                    Append(span);
            }
        }
    }

    /// <inheritdoc/>
    public TermSpan[] CommittedAt(MemberId peer)
    {
        lock (_gate)
            return _elsewhere.GetValueOrDefault(peer, []);
    }

    private void Add(in Entry entry)
    {
        TermSpan last = _spans.Count > 0 ? _spans[^1] : default;
        if (entry.Index <= last.Last)
            return;

        if (entry.Term == last.Term)
        {
            // Founders write their first configuration changes themselves, and etcd encodes those differently.
            bool isSecond = entry.Index == last.First.Next && (entry.Type == EntryType.Normal || entry.Term.Value > 1);
            _spans[^1] = last with { Last = entry.Index, Fingerprint = isSecond ? TermSpan.FingerprintOf(entry) : last.Fingerprint };
            return;
        }

        Append(new TermSpan(entry.Term, entry.Index, entry.Index, Fingerprint: 0));
    }

    private void Append(TermSpan span)
    {
        if (_spans.Count == SpansMax)
            _spans.RemoveAt(0);

        _spans.Add(span);
    }
}
