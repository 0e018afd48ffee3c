using System.Buffers.Binary;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Admits each numbered batch of proposals at most once per term, so that a follower may send it again. A batch is bound to its term, and a
/// leadership never survives a restart, so memory suffices. Only for the thread inside <see cref="RaftOwner"/>.
/// </summary>
internal sealed class BatchDeduplicator
{
    // Forgetting a gap only refuses its batches, which then time out.
    private const int GapsMax = 64;

    private readonly Dictionary<(MemberId Member, ulong Process), Numbers> _senders = [];
    private Term _term;

    /// <summary>Whether a message has a batch that this member has not seen as the leader of <paramref name="term"/>.</summary>
    public bool Admit(in Message message, Term term)
    {
        if (!BinaryPrimitives.TryReadUInt64BigEndian(message.Context.Span, out ulong process))
            return false;

        if (_term != term)
        {
            _term = term;
            _senders.Clear();
        }

        if (!_senders.TryGetValue((message.From, process), out Numbers? numbers))
            _senders[(message.From, process)] = numbers = new Numbers();

        return numbers.Add(message.Index.Value);
    }

    private sealed class Numbers
    {
        // The numbers below the highest that have not arrived, in ascending order.
        private readonly List<(ulong First, ulong Last)> _gaps = [];
        private ulong _highest;

        public bool Add(ulong number)
        {
            if (number > _highest)
            {
                InsertGap(_gaps.Count, _highest + 1, number - 1);
                _highest = number;
            }
            else if (GapOf(number) is >= 0 and int at)
            {
                (ulong first, ulong last) = _gaps[at];
                _gaps.RemoveAt(at);
                InsertGap(at, number + 1, last);
                InsertGap(at, first, number - 1);
            }
            else
            {
                return false;
            }

            if (_gaps.Count > GapsMax)
                _gaps.RemoveAt(0);

            return true;
        }

        private int GapOf(ulong number) => _gaps.FindIndex(gap => gap.First <= number && number <= gap.Last);

        private void InsertGap(int at, ulong first, ulong last)
        {
            if (first <= last)
                _gaps.Insert(at, (first, last));
        }
    }
}
