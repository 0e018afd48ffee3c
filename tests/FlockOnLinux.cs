using System.Runtime.CompilerServices;
using Etcd.Server.Io.Os;
using Etcd.TestKit.Disk;

namespace Etcd.Tests;

/// <summary>With ETCD_TEST_DISK=macos, members and tools inside the test process lock real files as they do on macOS.</summary>
internal static class FlockOnLinux
{
    [ModuleInitializer]
    internal static void Apply()
    {
        if (OperatingSystem.IsLinux() && SimDiskOptions.DefaultRules == DiskRules.MacOS)
            OsFileSystem.Instance = new OsFileSystem(LockKind.Flock);
    }
}
