using Aspire.Hosting.Start;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>Goal: no two applications of a machine get the same port, whoever runs them.</summary>
public sealed class PortClaimTests
{
    private readonly int _port = FreePorts.Take();

    [Fact]
    public void A_claim_is_exclusive_until_it_is_disposed()
    {
        using (IDisposable? first = PortClaim.TryTake(_port))
        {
            Assert.NotNull(first);
            Assert.Null(PortClaim.TryTake(_port));
            // A refused attempt must not have released it.
            Assert.Null(PortClaim.TryTake(_port));
        }

        using IDisposable? second = PortClaim.TryTake(_port);
        Assert.NotNull(second);
    }

    /// <summary>AppHosts of other users meet at this name.</summary>
    [Fact]
    public void A_claim_in_the_scope_of_all_users_is_respected()
    {
        // The prefix alone does not select that scope.
        using var other = new Mutex($@"Global\aspire-etcd-port-{_port}", new() { CurrentUserOnly = false, CurrentSessionOnly = false });

        Assert.Null(PortClaim.TryTake(_port));
    }
}
