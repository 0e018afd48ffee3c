using System.Text;

namespace Etcd.Server.Lifecycle;

/// <content>Supports the files of earlier releases, which have no checksum.</content>
internal sealed partial class StartRecords
{
    /// <summary>Adds a checksum to a file that an older release has written.</summary>
    public void AddChecksum()
    {
        if (Encoding.ASCII.GetString(_files.Read(FileName)) is { Length: > 0 } text && !HasChecksum(text))
            UnlessDiskIsFull(() => Change(static _ => { }));
    }
}
