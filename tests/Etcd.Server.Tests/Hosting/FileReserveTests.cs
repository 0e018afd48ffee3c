using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;

namespace Etcd.Server.Tests.Hosting;

/// <summary>Clients cannot take the file descriptors that a store of the quota's size needs.</summary>
public sealed class FileReserveTests
{
    [Theory]
    [InlineData(0, 4096, 3696)]
    [InlineData(8, 1024, 432)]
    [InlineData(32, 4096, 2736)]
    [InlineData(-1, 4096, 1752)]
    public void The_reserve_grows_with_the_quota(long gibibytes, int files, int connections) =>
        Assert.Equal(connections, FileDescriptorLimit.ConnectionsMax(new ServerOptions { QuotaBackendBytes = gibibytes << 30 }, files));
}
