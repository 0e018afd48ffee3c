using System.ComponentModel;
using System.Runtime.InteropServices;
using Etcd.Bench.Compare;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Bench.Limits;

/// <summary>
/// Puts a member's stored records into the system's cache, or out of it. Otherwise a small store would be read from memory and a large one, which
/// took longer to write, from the disk.
/// </summary>
internal static partial class SystemCache
{
    private const int DontNeed = 4; // POSIX_FADV_DONTNEED

    // Ours keeps its records in the first one, etcd in the second.
    private static readonly string[] Folders = ["store", "snap"];

    public static void Fill(BenchMember member)
    {
        byte[] buffer = new byte[1 << 20];
        foreach (string path in FilesOf(member))
        {
            using SafeFileHandle file = Open(path);
            long offset = 0;
            for (int read; (read = RandomAccess.Read(file, buffer, offset)) > 0; offset += read)
            {
            }
        }
    }

    /// <summary>What a process has mapped, as etcd has its database, stays.</summary>
    public static void Drop(BenchMember member)
    {
        foreach (string path in FilesOf(member))
        {
            using SafeFileHandle file = Open(path);
            int error = Advise(file, 0, 0, DontNeed);
            if (error != 0)
                throw new IOException($"{path} stays in the system's cache: {new Win32Exception(error).Message}");
        }
    }

    private static IEnumerable<string> FilesOf(BenchMember member) =>
        Folders.Select(name => Path.Combine(member.Folder, "member", name)).Where(Directory.Exists).SelectMany(Directory.EnumerateFiles);

    private static SafeFileHandle Open(string path) => File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int Advise(SafeFileHandle file, long offset, long length, int advice);
}
