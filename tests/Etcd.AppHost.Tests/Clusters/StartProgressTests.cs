using Aspire.Hosting.Run;
using Aspire.Hosting.Testing;
using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>What the terminal of an AppHost without a dashboard shows, on the real orchestrator.</summary>
[Trait("Category", "CI")]
[CollectionDefinition(nameof(StartProgressTests), DisableParallelization = true)] // Beside other clusters, members hold elections, which are logged.
[Collection(nameof(StartProgressTests))]
public sealed class StartProgressTests
{
    [Fact]
    public async Task A_wrong_flag_is_named_in_the_restart_warning()
    {
        using var limit = new CancellationTokenSource(2 * Patience);
        var log = new FakeLogCollector();
        IDistributedApplicationTestingBuilder builder = RunningClusters.CreateBuilder();
        builder.Services.AddSingleton(log.Factory.CreateLogger<MemberSupervisor>());
        builder.AddEtcd("etcd", FreePorts.TakeRow(2)).WithMemberArgs("--no-such-flag");
        await using DistributedApplication application = await builder.BuildAsync(limit.Token);
        await application.StartAsync(limit.Token);

        // The keeper does not wait long for a member's output, so a busy machine's first warning may lack the cause.
        await UntilAsync(() => log.Messages.Any(static m => m.Contains("Cause:", StringComparison.Ordinal)));
        await application.StopAsync(limit.Token);

        Assert.Contains(log.Messages, static m => m.Contains("no-such-flag", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_late_member_is_named_without_an_error_and_ready_means_that_every_member_serves()
    {
        using var limit = new CancellationTokenSource(2 * Patience);
        using var folder = new TempFolder();
        var log = new FakeLogCollector();
        IDistributedApplicationTestingBuilder builder = RunningClusters.CreateBuilder();
        builder.Services.AddSingleton<ILoggerFactory>(log.Factory);
        EtcdClusterResource cluster = builder.AddEtcd("etcd", FreePorts.TakeRow(10)).WithMembers(5).WithBrowser().Resource;
        // Its process exists at once, and becomes the server when the test says so.
        string[] script = ["-c", "until [ -e \"$0\" ]; do sleep 0.1; done; exec \"$@\"", folder.File("go"), cluster.Members[4].Command];
        builder.CreateResourceBuilder(cluster.Members[4]).WithCommand("/bin/sh").WithArgs(context =>
        {
            foreach ((int i, string argument) in script.Index())
                context.Args.Insert(i, argument);
        });
        await using DistributedApplication application = await builder.BuildAsync(limit.Token);
        await application.StartAsync(limit.Token);

        await LineAsync("Waiting for etcd-4... A quorum of etcd already serves.");
        Assert.DoesNotContain(log.Messages, static m => m.StartsWith("etcd is ready", StringComparison.Ordinal));
        folder.Write("go", "");
        string[] endpoints = (await LineAsync("etcd is ready at ")).Split(',');

        Assert.Equal(5, endpoints.Length);
        foreach (string endpoint in endpoints)
        {
            await using var client = new EtcdClient(new EtcdClientOptions { Endpoints = { endpoint }, Retry = { MaxRetries = 0 } });
            await client.Kv.PutAsync("k", "v", cancellationToken: limit.Token);
        }

        await application.ResourceNotifications.WaitForResourceHealthyAsync("etcd-browser", limit.Token);
        await application.StopAsync(limit.Token);
        FakeLogRecord[] checks = [.. log.GetSnapshot().Where(static r => r.Message.StartsWith("Health check ", StringComparison.Ordinal))];
        Assert.NotEmpty(checks);
        Assert.Empty(checks.Where(static r => r.Level >= LogLevel.Warning).Select(static r => r.Message));

        async Task<string> LineAsync(string start)
        {
            string? line = null;
            await UntilAsync(() => (line = log.Messages.FirstOrDefault(m => m.StartsWith(start, StringComparison.Ordinal))) is not null, start);
            return line![start.Length..];
        }
    }
}
