using Aspire.Hosting.Start;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>Goal: a claim is exclusive, or fails with its cause. Method: a file stands in for an unwritable folder, since root may write to any.</summary>
public sealed class PortClaimTests : IDisposable
{
    private readonly TempFolder _temporary = new();
    private readonly int _port = FreePorts.Take();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public void What_other_users_have_left_does_not_matter()
    {
        Block("aspire-etcd-ports");

        using IDisposable? claim = PortClaim.TryTake(_port, _temporary.Path);

        Assert.NotNull(claim);
        Assert.Null(PortClaim.TryTake(_port, _temporary.Path));
    }

    [Fact]
    public void An_unusable_folder_is_not_reported_as_a_port_in_use()
    {
        string folder = Block($"aspire-etcd-ports-{Environment.UserName}");

        Exception failure = Assert.Throws<DistributedApplicationException>(() => PortClaim.TryTake(_port, _temporary.Path));

        Assert.StartsWith($"Cannot reserve ports for etcd in '{folder}'.", failure.Message, StringComparison.Ordinal);
    }

    private string Block(string name)
    {
        string path = Path.Combine(_temporary.Path, name);
        File.WriteAllText(path, "");
        return path;
    }
}
