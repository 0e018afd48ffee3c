using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf.Collections;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// Warns once per client of <c>[service]</c> in a key. Keys are never expanded, so it was probably meant as the placeholder. The keys of all
/// requests and watches pass here, which covers every API that builds them from a name. Safe for concurrent use.
/// </summary>
internal sealed class PlaceholderWarning(ILogger log)
{
    private bool _isDone;

    private static ReadOnlySpan<byte> Placeholder => "[service]"u8;

    /// <summary>For a caller that has escaped the placeholder, or logs its own warning.</summary>
    public void Suppress() => _isDone = true;

    public void Check(ReadOnlySpan<byte> key)
    {
        while (!_isDone && key.IndexOf(Placeholder[0]) is >= 0 and int at && key.Length - at >= Placeholder.Length)
        {
            if (Ascii.EqualsIgnoreCase(key.Slice(at, Placeholder.Length), Placeholder) && !Interlocked.Exchange(ref _isDone, true))
                ClientLog.PlaceholderInKey(log);
            key = key[(at + 1)..];
        }
    }

    // By index, because the lists' enumerators allocate.
    public void Check(TxnRequest txn)
    {
        for (int i = 0; i < txn.Compare.Count; i++)
            Check(txn.Compare[i].Key.Span);
        Check(txn.Success);
        Check(txn.Failure);
    }

    private void Check(RepeatedField<RequestOp> ops)
    {
        for (int i = 0; i < ops.Count; i++)
        {
            if (ops[i].RequestTxn is { } nested)
                Check(nested);
            else if ((ops[i].RequestPut?.Key ?? ops[i].RequestRange?.Key ?? ops[i].RequestDeleteRange?.Key) is { } key)
                Check(key.Span);
        }
    }
}
