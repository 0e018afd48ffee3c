using Etcd.Server.Io;

namespace Etcd.Server.Storage.Disk;

/// <summary>Distinguishes a full disk, after which a job can be abandoned, from failures that stop the member.</summary>
internal static class FullDisk
{
    public static bool Is(FileSystemException e) => e.Error == FileSystemError.NoSpace;

    /// <summary>Runs an action that needs no space but may still fail for lack of it.</summary>
    /// <returns>False if the disk was full.</returns>
    public static bool Try(Action action)
    {
        try
        {
            action();
            return true;
        }
        catch (FileSystemException e) when (Is(e))
        {
            return false;
        }
    }
}
