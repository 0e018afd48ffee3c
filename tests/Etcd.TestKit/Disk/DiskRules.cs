namespace Etcd.TestKit.Disk;

/// <summary>What a system forbids while a file is open through the server's file system. Each forbids all that the previous one does.</summary>
public enum DiskRules
{
    /// <summary>A lock excludes only other locks.</summary>
    Linux,

    /// <summary>A lock and a handle that created or truncated the file exclude each other, because .NET gives that handle a shared flock.</summary>
    MacOS,

    /// <summary>
    /// A lock and any other writer exclude each other. An open file cannot be replaced, and the directories above it cannot be renamed or
    /// deleted, even after the file was deleted.
    /// </summary>
    Windows,
}
