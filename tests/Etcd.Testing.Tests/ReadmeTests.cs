using Etcd.Client;
using Etcd.TestKit;

namespace Etcd.Testing.Tests;

/// <summary>Goal: the samples of the README and docs/testing.md do what they say. Method: they are also in Examples.cs, which is run here.</summary>
public sealed class ReadmeTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    // SolutionTests builds and runs the block with WebApplicationFactory.
    [Theory]
    [InlineData("Etcd.Testing/README.md", 1)]
    [InlineData("docs/testing.md", 6)]
    public void Every_code_block_is_an_example_that_compiles(string page, int least) =>
        ReadmeExamples.AssertCompiled(page, "tests/Etcd.Testing.Tests/Examples.cs", least, ignore: "WebApplicationFactory<Program>");

    [Fact]
    public async Task The_first_example_writes_to_a_real_member() => Assert.Equal("hello", await Examples.GreetAsync());

    [Fact]
    public Task In_a_day_a_lease_expires_and_the_nightly_job_runs() => Examples.PassADayAsync();

    [Fact]
    public async Task A_cluster_survives_the_loss_of_its_leader() => Assert.Equal("hello", await Examples.LoseTheLeaderAsync());

    [Fact]
    public async Task A_put_is_applied_once_although_the_leader_hangs()
    {
        await using EtcdTestCluster etcd = await EtcdTestCluster.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();

        await Examples.PauseTheLeaderAsync(etcd, client);

        Assert.Equal(1, (await client.Kv.GetAsync("greeting", null, Cancel))?.Version);
    }

    [Fact]
    public async Task A_user_signs_in_over_TLS() => Assert.Equal("new", await Examples.SignInAsync());

    [Fact]
    public async Task The_fixture_serves_a_class_of_tests_from_start_to_end()
    {
        var fixture = new Examples.EtcdFixture();
        await fixture.InitializeAsync();
        EtcdTestServer server = fixture.Server;
        await using EtcdClient client = server.CreateClient();
        await client.Kv.PutAsync("a", "1", null, Cancel);
        await server.ResetAsync(Cancel);
        Assert.Equal(0, await client.Kv.CountAsync(EtcdRange.All, null, Cancel));

        await fixture.DisposeAsync();

        Assert.False(server.IsRunning);
    }
}
