using Aspire.Hosting.Run;
using Etcd.Client;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>What the dashboard makes of the status of a member that cannot serve.</summary>
public sealed class MemberStateTests
{
    private static readonly EtcdMemberStatus Healthy = new(default, "3.7.0", Leader: 1, IsLearner: false, 0, 0, 0, 0, []);
    private static readonly EtcdMemberStatus Stalled = Healthy with { Errors = ["etcdserver: member is stalled: slow disk"] };
    private static readonly EtcdMemberStatus Leaderless = Healthy with { Leader = 0, Errors = ["etcdserver: no leader"] };

    private readonly MemberState _state = new();
    private readonly EtcdClusterResource _cluster = DistributedApplication
        .CreateBuilder(new DistributedApplicationOptions { AssemblyName = "AppHost", DisableDashboard = true })
        .AddEtcd("etcd").WithMembers(3).Resource;

    private CustomResourceSnapshot _shown = Started(process: 100);

    [Fact]
    public void A_member_that_stops_serving_shows_it_until_it_serves_again()
    {
        Assert.Equal("Unhealthy", StateAfter(Healthy, Stalled, Stalled));
        Assert.Equal("Unhealthy", StateAfter(Healthy, Leaderless, Leaderless));
        Assert.Equal("Not responding", StateAfter(Healthy, null, null));
        Assert.Equal("Running", StateAfter(Healthy));
    }

    [Fact]
    public void Election_stop_and_start_are_not_shown_as_faults()
    {
        Assert.Equal("Running", StateAfter(Healthy, Leaderless, Healthy, Leaderless));

        _shown = _shown with { State = KnownResourceStates.Stopping };
        Assert.Equal("Stopping", StateAfter(null, null));

        _shown = Started(process: 101);
        Assert.Equal("Running", StateAfter(null, null));
    }

    [Fact]
    public void A_stalled_member_gives_its_cause_and_does_not_count_towards_the_majority()
    {
        ClusterReport report = ReportOf(Stalled, Healthy, Healthy);

        Assert.Equal(["etcd-0 is stalled: slow disk"], report.Problems);
        Assert.Equal((2, null), (report.Serving, report.Failure));
        Assert.NotNull(ReportOf(Stalled, Stalled, Healthy).Failure);
    }

    [Fact]
    public void Another_server_on_one_port_fails_the_cluster_even_if_a_majority_serves()
    {
        EndpointAnnotation endpoint = _cluster.Members[2].Endpoint("client");
        endpoint.AllocatedEndpoint = new AllocatedEndpoint(endpoint, "localhost", 5004);

        ClusterReport report = new([.. ReportOf(Healthy, Healthy).Members, new(_cluster.Members[2], null) { IsPortTaken = true }]);

        Assert.StartsWith("etcd-2 cannot use port 5004", report.Failure, StringComparison.Ordinal);
    }

    private static CustomResourceSnapshot Started(int process) =>
        new() { ResourceType = "Executable", State = KnownResourceStates.Running, Properties = [new("executable.pid", process)] };

    private ClusterReport ReportOf(params EtcdMemberStatus[] statuses) =>
        new([.. _cluster.Members.Zip(statuses, static (member, status) => new MemberReport(member, status))]);

    private string? StateAfter(params EtcdMemberStatus?[] statuses)
    {
        foreach (EtcdMemberStatus? status in statuses)
            _shown = _state.Update(_shown, new MemberReport(_cluster.Members[0], status));

        return _shown.State?.Text;
    }
}
