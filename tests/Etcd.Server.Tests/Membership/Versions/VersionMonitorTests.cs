using Etcd.Server.Membership;
using Etcd.Server.Membership.Versions;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Node;
using Etcd.TestKit.Members;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Membership.Versions;

/// <summary>
/// Goal: two agreements at once neither overlap nor block a thread. Method: another member that starts the second agreement while it is asked for
/// its version.
/// </summary>
public sealed class VersionMonitorTests
{
    [Fact]
    public async Task A_second_agreement_waits_for_the_first_without_its_thread()
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        var cluster = new ClusterState(7);
        cluster.Replace([TestCluster.NewMember(1), TestCluster.NewMember(2)], [], "3.6.0", null);
        var other = new OtherMember();
        // Nothing is proposed, because the other member has the agreed version.
        var monitor = new VersionMonitor(
            null!, cluster, new MemberId(1), ClaimedVersion.V37, null!, TimeSpan.Zero, other, TimeProvider.System, NullLogger.Instance);
        Task<Task>? second = null;
        other.Asked = () =>
        {
            second ??= Task.Factory.StartNew(() => monitor.AgreeAsync(stop), stop, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            Assert.True(second.Wait(Patience, stop), "the second call blocks its thread");
        };

        Task first = monitor.AgreeAsync(stop);
        Assert.Equal(1, other.Questions);
        other.Version.SetResult(new PeerVersions("3.6.0", "3.6.0", null));
        await first;
        await await second!;
        Assert.Equal(2, other.Questions);
    }

    private sealed class OtherMember : UnreachablePeers
    {
        public TaskCompletionSource<PeerVersions> Version { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Action Asked { get; set; } = static () => { };

        public int Questions { get; private set; }

        public override Task<PeerVersions> VersionAsync(IReadOnlyList<string> urls, CancellationToken cancellation)
        {
            Questions++;
            Asked();
            return Version.Task;
        }
    }
}
