using Etcd.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>The commands that change a running cluster, and what the dashboard shows then.</summary>
[Collection(RunningClusters.Collection)]
[Trait("Category", "CI")]
public sealed class MemberCommandTests(RunningClusters clusters)
{
    private const int ReleasedKeys = 2575;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>The first member has moved since its data was made, so the data names an address at which nobody finds it.</summary>
    [Fact]
    public async Task A_member_is_added_with_the_data_and_removed_again()
    {
        Assert.StartsWith("single-1 is the new member", await RunAsync("single", "add-member"), StringComparison.Ordinal);

        await WaitAsync("single-1", static e => !e.Snapshot.IsHidden && Shown(e, "Role") is "follower");
        await WaitAsync("single", static e => Shown(e, "Available members") is "2 of 2");
        Assert.Equal(2, clusters.SingleCluster.Members.Count);
        Assert.Equal(2, (await clusters.ConnectionStringAsync(clusters.SingleCluster)).Split(',').Length);
        await using (var added = new EtcdClient(new EtcdClientOptions { Endpoints = { clusters.SingleCluster.Members[1].Client.Url } }))
            Assert.Equal(ReleasedKeys, await added.Kv.CountAsync(EtcdRange.All, null, Cancel));

        string folder = clusters.SingleCluster.Members[1].DataDirectory;
        Assert.Equal("single-1 is removed; single has 1 left", await RunAsync("single-1", "remove"));

        await WaitAsync("single-1", static e => e.Snapshot.IsHidden);
        await WaitAsync("single", static e => Shown(e, "Available members") is "1 of 1");
        Assert.False(Directory.Exists(folder));
    }

    [Fact]
    public async Task A_replaced_member_is_a_new_one_with_the_old_data()
    {
        await using EtcdClient client = await clusters.ConnectAsync(clusters.PlainCluster);
        await client.Kv.PutAsync("replaced", "1", cancellationToken: Cancel);
        string url = clusters.PlainCluster.Members[1].Client.Url;
        ulong old = (await client.Maintenance.GetStatusAsync(url, cancellationToken: Cancel)).Header.MemberId;

        await RunAsync("store-1", "replace");

        Assert.NotEqual(old, (await client.Maintenance.GetStatusAsync(url, cancellationToken: Cancel)).Header.MemberId);
        await using var replaced = new EtcdClient(new EtcdClientOptions { Endpoints = { url } });
        Assert.Equal("1", (await replaced.Kv.GetAsync("replaced", cancellationToken: Cancel))?.Value.ToString());
        await WaitUntilHealthyAsync("store-1");
    }

    [Fact]
    public async Task A_member_that_has_lost_its_data_gets_it_back_as_a_new_one()
    {
        await using EtcdClient client = await clusters.ConnectAsync(clusters.PlainCluster);
        await client.Kv.PutAsync("lost", "1", cancellationToken: Cancel);
        EtcdMemberResource member = clusters.PlainCluster.Members[2];
        ulong old = (await client.Maintenance.GetStatusAsync(member.Client.Url, cancellationToken: Cancel)).Header.MemberId;
        await RunAsync(member.Name, KnownResourceCommands.StopCommand);
        await WaitAsync(member.Name, static e => KnownResourceStates.TerminalStates.Contains(e.Snapshot.State?.Text));
        Directory.Delete(member.DataDirectory, recursive: true);

        await RunAsync(member.Name, KnownResourceCommands.StartCommand);

        // Ask the member itself: for two seconds, the dashboard may show what was before.
        await using var own = new EtcdClient(new EtcdClientOptions { Endpoints = { member.Client.Url } });
        await UntilAsync(HasDataAsync);
        Assert.NotEqual(old, (await client.Maintenance.GetStatusAsync(member.Client.Url, cancellationToken: Cancel)).Header.MemberId);
        await WaitAsync(member.Name, static e => Shown(e, "Role") is "follower");

        async Task<bool> HasDataAsync()
        {
            try
            {
                return (await own.Kv.GetAsync("lost", new() { Serializable = true }, Cancel))?.Value.ToString() == "1";
            }
            catch (EtcdException e) when (e.IsTransient)
            {
                // It starts.
                return false;
            }
        }
    }

    [Fact]
    public async Task The_cluster_serves_while_its_leader_hangs()
    {
        await RunAsync("store-0", "lead");

        Assert.Equal("store-0 is paused", await RunAsync("store-0", "pause"));
        try
        {
            await PutAsync("hangs");
            await WaitAsync("store-0", static e => e.Snapshot.State?.Text == "Paused" && Shown(e, "Role") is null);
            await WaitAsync(
                "store",
                static e => Shown(e, "Problems") is "store-0 is paused: its process is suspended" && Shown(e, "Failure tolerance") is 0 && Shown(e, "Leader") is not "store-0");
        }
        finally
        {
            Assert.Equal("store-0 has resumed", await RunAsync("store-0", "resume"));
        }

        await WaitUntilHealthyAsync("store-0");
        await WaitAsync("store", static e => Shown(e, "Problems") is null && Shown(e, "Available members") is "3 of 3");
    }

    [Fact]
    public async Task A_paused_member_can_be_stopped()
    {
        await RunAsync("store-2", "pause");

        await RunAsync("store-2", KnownResourceCommands.StopCommand);

        await WaitAsync("store-2", static e => KnownResourceStates.TerminalStates.Contains(e.Snapshot.State?.Text));
        await RunAsync("store-2", KnownResourceCommands.StartCommand);
        await WaitUntilHealthyAsync("store-2");
    }

    [Fact]
    public async Task A_folder_of_the_first_release_opens()
    {
        await using EtcdClient client = await clusters.ConnectAsync(clusters.SingleCluster);

        Assert.Equal(ReleasedKeys, await client.Kv.CountAsync(EtcdRange.All, null, Cancel));
    }

    [Fact]
    public async Task A_command_that_cannot_be_carried_out_says_why_and_changes_nothing()
    {
        Assert.Contains("would be lost", await RefuseAsync("single-0", "remove"), StringComparison.Ordinal);
        Assert.Contains("would be lost", await RefuseAsync("single-0", "replace"), StringComparison.Ordinal);

        await WaitUntilHealthyAsync("single");
    }

    [Fact]
    public async Task An_alarm_is_shown_where_it_was_raised_and_makes_the_cluster_unhealthy()
    {
        await using EtcdClient client = await clusters.ConnectAsync(clusters.SingleCluster);
        ulong id = (await client.Cluster.ListMembersAsync(cancellationToken: Cancel))[0].Id;
        await client.Maintenance.RaiseAlarmAsync(new EtcdAlarm(id, EtcdAlarmType.NoSpace), null, Cancel);

        await WaitAsync("single-0", static e => Shown(e, "Alarms") is "NOSPACE");
        await WaitAsync("single", static e => Shown(e, "Why it is unhealthy") is string why && why.Contains("single-0 raised the alarm NOSPACE", StringComparison.Ordinal));

        // Compacting is a part of the cure.
        await WaitAsync("single", static e => e.Snapshot.State?.Text == "Unhealthy" && e.Snapshot.Commands.Single(static c => c.Name == "compact").State == ResourceCommandState.Enabled);

        Assert.Equal(HealthStatus.Unhealthy, await CheckAsync());
        ExecuteCommandResult diagnosis = await clusters.Application.ResourceCommands.ExecuteCommandAsync("single", "diagnose", Cancel);
        Assert.False(diagnosis.Success);
        Assert.Contains("ERROR no-space", diagnosis.Data!.Value, StringComparison.Ordinal);

        await client.Maintenance.DisarmAlarmAsync(new EtcdAlarm(id, EtcdAlarmType.NoSpace), null, Cancel);
        await WaitAsync("single-0", static e => Shown(e, "Alarms") is "none");
        await WaitUntilHealthyAsync("single");
        Assert.Equal(HealthStatus.Healthy, await CheckAsync());

        // Aspire itself asks healthy resources seldom.
        async Task<HealthStatus> CheckAsync() =>
            (await clusters.Application.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(static c => c.Name is "single_check" or "single-0_check", Cancel)).Status;
    }

    /// <summary>Puts a key by a client that has not connected yet, and whose first attempt may reach a member that hangs.</summary>
    private async Task PutAsync(string key)
    {
        await using EtcdClient client = await clusters.ConnectAsync(clusters.PlainCluster);
        await UntilAsync(async () =>
        {
            try
            {
                await client.Kv.PutAsync(key, "1", cancellationToken: Cancel);
                return true;
            }
            catch (EtcdException e) when (e.IsTransient || e.OutcomeUnknown)
            {
                // It was on its way to the leader when that stopped.
                return false;
            }
        }, "a put");
    }

    /// <summary>Waits until the dashboard shows it.</summary>
    private Task<ResourceEvent> WaitAsync(string resource, Func<ResourceEvent, bool> shows) =>
        clusters.Application.ResourceNotifications.WaitForResourceAsync(resource, shows, Cancel).WaitAsync(Patience, Cancel);

    private Task<ResourceEvent> WaitUntilHealthyAsync(string resource) =>
        clusters.Application.ResourceNotifications.WaitForResourceHealthyAsync(resource, Cancel).WaitAsync(Patience, Cancel);

    private static object? Shown(ResourceEvent e, string name) => e.Snapshot.Properties.FirstOrDefault(p => p.Name == name)?.Value;

    private async Task<string?> RunAsync(string resource, string command)
    {
        ExecuteCommandResult result = await clusters.Application.ResourceCommands.ExecuteCommandAsync(resource, command, Cancel);
        Assert.True(result.Success, result.Message);
        return result.Message;
    }

    private async Task<string?> RefuseAsync(string resource, string command)
    {
        ExecuteCommandResult result = await clusters.Application.ResourceCommands.ExecuteCommandAsync(resource, command, Cancel);
        Assert.False(result.Success, result.Message);
        return result.Message;
    }
}
