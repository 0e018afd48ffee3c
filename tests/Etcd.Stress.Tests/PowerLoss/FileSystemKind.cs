namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>The file systems whose power is cut.</summary>
public enum FileSystemKind
{
    Ext4Ordered,

    /// <summary>A file's metadata may reach the disk before its data.</summary>
    Ext4Writeback,

    Xfs,
}
