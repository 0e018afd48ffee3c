using System.Collections.Concurrent;
using Etcd.Server.Io;

namespace Etcd.TestKit.Disk;

/// <summary>The open files of a <see cref="SimDisk"/>, and what they forbid under its <see cref="DiskRules"/>.</summary>
internal sealed class SimHandles(DiskRules rules)
{
    // Readers open and close files on their own threads.
    private readonly ConcurrentDictionary<SimDataFile, Handle> _open = new();

    public int Count => _open.Count;

    public void Add(SimDataFile file, SimInode inode, FileOpenMode mode, bool locks) => _open[file] = new Handle(inode, mode, locks);

    public void Remove(SimDataFile file) => _open.TryRemove(file, out _);

    public void Clear() => _open.Clear();

    public bool ForbidOpening(SimInode inode, FileOpenMode mode, bool locks) => Any(other =>
        other.Inode == inode && (other.Locks ? locks || ConflictsWithLock(mode) : locks && ConflictsWithLock(other.Mode)));

    public bool ForbidReplacing(SimInode inode) => rules == DiskRules.Windows && Any(handle => handle.Inode == inode);

    public bool ForbidRenamingOrDeleting(SimDirectory directory) => rules == DiskRules.Windows
        && (Any(handle => handle.Inode.Directory == directory) || directory.Names.Values.OfType<SimDirectory>().Any(ForbidRenamingOrDeleting));

    private bool Any(Func<Handle, bool> matches) => _open.Any(pair => matches(pair.Value));

    private bool ConflictsWithLock(FileOpenMode mode) => rules switch
    {
        DiskRules.Windows => mode != FileOpenMode.Read,
        DiskRules.MacOS => mode is FileOpenMode.CreateNew or FileOpenMode.CreateOrTruncate,
        _ => false,
    };

    private sealed record Handle(SimInode Inode, FileOpenMode Mode, bool Locks);
}
