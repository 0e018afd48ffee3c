using Aspire.Hosting.Start;
using Aspire.Hosting.Testing;
using Etcd.AppHost.Tests.Services;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>What UseTemporaryEtcd keeps a test away from. SolutionTests runs such a test beside its AppHost.</summary>
public sealed class TemporaryClusterTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("temporary-").FullName;
    private readonly int _port = FreePorts.TakeRow(7);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_test_shares_no_data_port_or_archive_with_the_running_AppHost()
    {
        IDistributedApplicationBuilder developer = PreparedModel.CreateBuilder();
        EtcdClusterResource kept = Declare(developer);
        await using DistributedApplication running = await developer.PrepareAsync();
        string data = Directory.CreateDirectory(Path.Combine(kept.Members[0].DataDirectory, "member")).FullName;
        IDistributedApplicationBuilder test = PreparedModel.CreateBuilder();
        EtcdClusterResource temporary = Declare(test);

        test.UseTemporaryEtcd();
        await using (await test.PrepareAsync())
        {
            Assert.Equal(3, temporary.Members.Count);
            Assert.All(temporary.MemberSlots, member => Assert.DoesNotContain(_directory, member.DataDirectory, StringComparison.Ordinal));
            Assert.Empty(Ports(test).Intersect(Ports(developer)));
            Assert.Null(temporary.Archive);
        }

        Assert.True(Directory.Exists(data));
        Assert.False(Directory.Exists(Path.GetDirectoryName(temporary.Members[0].DataDirectory)));
    }

    [Fact]
    public async Task The_call_keeps_the_type_of_a_testing_builder_where_both_namespaces_are_imported()
    {
        await using IDistributedApplicationTestingBuilder test = DistributedApplicationTestingBuilder.Create().UseTemporaryEtcd();

        Assert.Contains(test.Services, static service => service.ServiceType == typeof(TemporaryClusters));
    }

    /// <summary>The AppHost may start while a test runs, and members with data cannot move.</summary>
    [Fact]
    public async Task A_test_leaves_the_ports_free_that_other_clusters_get_by_default()
    {
        IDistributedApplicationBuilder test = PreparedModel.CreateBuilder().UseTemporaryEtcd();
        test.AddEtcd("etcd").WithMembers(7);

        await using DistributedApplication application = await test.PrepareAsync();

        // Those are 2379, 22379 and so on, or up to fourteen ports from 12379, 12479 and so on.
        Assert.Equal(14, Ports(test).Count(static port => port % 100 is < 79 or > 92));
    }

    [Fact]
    public async Task A_test_that_collides_with_the_AppHost_is_told_what_to_call()
    {
        (IDistributedApplicationBuilder developer, IDistributedApplicationBuilder test) = (PreparedModel.CreateBuilder(), PreparedModel.CreateBuilder());
        Declare(developer);
        Declare(test);
        await using DistributedApplication running = await developer.PrepareAsync();

        DistributedApplicationException e = await Assert.ThrowsAsync<DistributedApplicationException>(test.PrepareAsync);

        Assert.Contains(nameof(EtcdTestingBuilderExtensions.UseTemporaryEtcd), e.Message, StringComparison.Ordinal);
    }

    // Places that are not members yet have not claimed their ports.
    private static IEnumerable<int> Ports(IDistributedApplicationBuilder builder) => builder.Resources
        .Where(static resource => resource is not EtcdMemberResource member || member.Parent.Members.Contains(member))
        .SelectMany(static resource => resource.Annotations.OfType<EndpointAnnotation>())
        .Select(static endpoint => endpoint.Port ?? endpoint.TargetPort)
        .OfType<int>();

    private EtcdClusterResource Declare(IDistributedApplicationBuilder builder) => builder.AddEtcd("etcd", _port)
        .WithMembers(3)
        .WithDataDirectory(Path.Combine(_directory, "data"), isFresh: true)
        .WithArchive(Path.Combine(_directory, "archive"))
        .WithBrowser(browser => browser.WithHostPort(_port + 6))
        .Resource;
}
