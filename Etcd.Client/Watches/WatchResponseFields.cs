using System.Text;
using Etcd.Protocol.Wire;

namespace Etcd.Client;

/// <summary>
/// The parts of an etcdserverpb.WatchResponse that watches need, parsed straight from the bytes (<see cref="WatchResponseReader"/>): the generated
/// messages would need seven objects per event, only to be converted to three others.
/// </summary>
internal sealed class WatchResponseFields
{
    private const uint Header = (1 << 3) | 2;
    private const uint WatchIdField = 2 << 3;
    private const uint CreatedField = 3 << 3;
    private const uint CanceledField = 4 << 3;
    private const uint CompactRevisionField = 5 << 3;
    private const uint CancelReasonField = (6 << 3) | 2;
    private const uint FragmentField = 7 << 3;

    /// <summary>The store's revision when the member responded.</summary>
    public long Revision { get; private set; }

    /// <summary>The id of the member's cluster; 0 if a proxy omits it.</summary>
    public ulong ClusterId { get; private set; }

    public long WatchId { get; private set; }

    public bool Created { get; private set; }

    public bool Canceled { get; private set; }

    public long CompactRevision { get; private set; }

    public string CancelReason { get; private set; } = "";

    /// <summary>Whether more events follow in the next response.</summary>
    public bool Fragment { get; private set; }

    public WatchEvents Events { get; set; } = WatchEvents.None;

    /// <summary>Parses everything except the events.</summary>
    /// <param name="message">The response.</param>
    /// <returns>Where the events start, how many there are, and whether other fields follow the first of them.</returns>
    /// <exception cref="ProtoFormatException">The message is malformed.</exception>
    public (int Start, int Count, bool OthersFollow) ReadFields(ReadOnlySpan<byte> message)
    {
        int start = 0;
        int count = 0;
        bool othersFollow = false;
        int before = 0;
        var reader = new ProtoReader(message);
        for (uint tag = reader.ReadTag(); tag != 0; before = reader.Position, tag = reader.ReadTag())
        {
            othersFollow |= count > 0 && tag != WatchEvents.EventField;
            switch (tag)
            {
                case Header:
                    var header = EtcdHeader.Read(reader.ReadMessage());
                    (ClusterId, Revision) = (header.ClusterId, header.Revision);
                    break;
                case WatchIdField:
                    WatchId = reader.ReadInt64();
                    break;
                case CreatedField:
                    Created = reader.ReadBool();
                    break;
                case CanceledField:
                    Canceled = reader.ReadBool();
                    break;
                case CompactRevisionField:
                    CompactRevision = reader.ReadInt64();
                    break;
                case CancelReasonField:
                    CancelReason = Encoding.UTF8.GetString(reader.ReadBytes());
                    break;
                case FragmentField:
                    Fragment = reader.ReadBool();
                    break;
                case WatchEvents.EventField:
                    start = count++ == 0 ? before : start;
                    reader.ReadBytes();
                    break;
                default:
                    reader.Skip(tag);
                    break;
            }
        }

        return (start, count, othersFollow);
    }
}
