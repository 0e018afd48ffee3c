using Etcd.Server.Commands.Requests;
using Etcd.Server.Storage;

namespace Etcd.Server.Admission.Estimates;

/// <summary>
/// Measures the puts in a transaction's branch, which the branch's own reads can see. Counts all of them, regardless of their order
/// and conditions.
/// </summary>
internal sealed class TxnPutSizes(TxnOps ops)
{
    // The revisions, the version and the lease in a record.
    private const int RecordOverheadBytes = 48;

    // Sorted by key, each with the running total of the sizes up to it.
    private List<(ReadOnlyMemory<byte> Key, RangeSize Through)>? _puts;

    public static TxnPutSizes None { get; } = new(default) { _puts = [] };

    /// <summary>The size of the puts in a range. Takes logarithmic time: a transaction may have 100,000 puts and as many ranges.</summary>
    public RangeSize In(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        _puts ??= Sorted();
        int first = CountBelow(key, orEqual: false);
        int end = rangeEnd switch
        {
            [] => CountBelow(key, orEqual: true),
            [0] => _puts.Count,
            _ => CountBelow(rangeEnd, orEqual: false),
        };
        return end <= first ? default : _puts[end - 1].Through.Without(first == 0 ? default : _puts[first - 1].Through);
    }

    private static void Collect(TxnOps branch, List<(ReadOnlyMemory<byte> Key, RangeSize Through)> into)
    {
        foreach (TxnOp op in branch)
        {
            if (op.Nested is { } nested)
            {
                Collect(nested.Success, into);
                Collect(nested.Failure, into);
            }
            else if (op.Kind == TxnOpKind.Put && new PutRequestView(op.Payload.Span) is var put && op.Payload.Span.Overlaps(put.Key, out int at))
            {
                int bytes = put.Key.Length + put.Value.Length + RecordOverheadBytes;
                into.Add((op.Payload.Slice(at, put.Key.Length), new RangeSize(Visited: 1, Keys: 1, put.Key.Length, bytes, LargestBytes: bytes)));
            }
        }
    }

    private List<(ReadOnlyMemory<byte> Key, RangeSize Through)> Sorted()
    {
        List<(ReadOnlyMemory<byte> Key, RangeSize Through)> puts = [];
        Collect(ops, puts);
        puts.Sort(static (a, b) => a.Key.Span.SequenceCompareTo(b.Key.Span));
        for (int i = 1; i < puts.Count; i++)
            puts[i] = (puts[i].Key, puts[i - 1].Through + puts[i].Through);

        return puts;
    }

    private int CountBelow(ReadOnlySpan<byte> key, bool orEqual)
    {
        (int low, int high) = (0, _puts!.Count);
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            (low, high) = _puts[middle].Key.Span.SequenceCompareTo(key) < (orEqual ? 1 : 0) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
