using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Wal;

/// <summary>The contents of a log after a snapshot.</summary>
/// <param name="Metadata">The member that wrote it: etcdserverpb.Metadata.</param>
/// <param name="HardState">The last hard state; empty if none was written.</param>
/// <param name="Entries">The entries after the snapshot, without gaps. They share memory with the read buffers.</param>
internal record WalContent(ReadOnlyMemory<byte> Metadata, HardState HardState, List<Entry> Entries)
{
    /// <summary>The newest snapshot record that <see cref="WriteAheadLog.Read"/> has found. The log may lack the entries up to it.</summary>
    public LogIndex LastSnapshot { get; init; }
}

/// <summary>A log opened for appending.</summary>
/// <param name="Log">The log, positioned after its last record.</param>
/// <param name="Metadata"><inheritdoc cref="WalContent" path="/param[@name='Metadata']"/></param>
/// <param name="HardState"><inheritdoc cref="WalContent" path="/param[@name='HardState']"/></param>
/// <param name="Entries"><inheritdoc cref="WalContent" path="/param[@name='Entries']"/></param>
/// <param name="Repair">The repair of a torn write at the end; null if the end was clean.</param>
internal sealed record WalOpenResult(
    WriteAheadLog Log, ReadOnlyMemory<byte> Metadata, HardState HardState, List<Entry> Entries, WalRepair? Repair)
    : WalContent(Metadata, HardState, Entries);

/// <summary>A torn write that was cut off the last segment.</summary>
/// <param name="File">The segment.</param>
/// <param name="Offset">The segment's new length: the end of the last complete record.</param>
/// <param name="Backup">A copy of the original segment.</param>
internal sealed record WalRepair(string File, long Offset, string Backup);
