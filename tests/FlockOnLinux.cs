using System.Runtime.CompilerServices;
using Etcd.Server.Io.Os;

namespace Etcd.Tests;

/// <summary>With ETCD_TEST_DISK=macos, members and tools inside the test process lock real files as they do on macOS.</summary>
internal static class FlockOnLinux
{
    [ModuleInitializer]
    internal static void Apply()
    {
        // Not through Etcd.TestKit: a server that loads this assembly as a startup hook cannot find it.
        if (OperatingSystem.IsLinux() && "macos".Equals(Environment.GetEnvironmentVariable("ETCD_TEST_DISK"), StringComparison.OrdinalIgnoreCase))
            OsFileSystem.Instance = new OsFileSystem(LockKind.Flock);
    }
}
