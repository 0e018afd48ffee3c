using Aspire.Hosting.Run;
using Aspire.Hosting.Start;
using Etcd.Client;
using Etcd.Protocol.Errors;

namespace Aspire.Hosting.Membership;

/// <summary>Adds members to running clusters, and removes and replaces them. One change is made at a time.</summary>
internal sealed class MemberChanges(
    ResourceNotificationService notifications, ResourceCommandService commands, ClusterClients clients, ClusterDirectories folders) : IDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(250);

    // etcd takes no change until its members have been connected for five seconds.
    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(15);

    // A new member receives the whole database first.
    private static readonly TimeSpan JoinTime = TimeSpan.FromMinutes(10);

    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>Adds a member, and returns it once it is a voter.</summary>
    public async Task<EtcdMemberResource> AddAsync(EtcdClusterResource cluster, CancellationToken cancellationToken)
    {
        using IDisposable turn = await TakeTurnAsync(cancellationToken);
        EtcdMemberResource added = cluster.MemberSlots.Except(cluster.Members).FirstOrDefault(m => MemberPorts.TryTake(m, folders[cluster].PortClaims))
            ?? throw new DistributedApplicationException(cluster.Members.Count == cluster.MemberSlots.Count
                ? $"{cluster.Name} has {cluster.Members.Count} members already, which is the most that this package starts."
                : "The ports reserved for another member are in use.");
        await JoinAsync(added, cancellationToken);
        return added;
    }

    /// <summary>Promotes the learners that an interrupted run left behind, then adds the pending members.</summary>
    public async Task GrowAsync(EtcdClusterResource cluster, CancellationToken cancellationToken)
    {
        using IDisposable turn = await TakeTurnAsync(cancellationToken);
        EtcdClient client = await clients.GetAsync(cluster, cancellationToken);
        foreach (EtcdMember known in await client.Cluster.ListMembersAsync(cancellationToken: cancellationToken))
        {
            if (known.IsLearner && cluster.Members.Any(m => known.PeerUrls.Contains(m.Peer.Url)))
                await PromoteAsync(client, known, cancellationToken);
        }

        foreach (EtcdMemberResource member in cluster.PendingMembers.Except(cluster.Members))
            await JoinAsync(member, cancellationToken);
    }

    /// <summary>Removes a member from its cluster, ends its process and deletes its data.</summary>
    public async Task RemoveAsync(EtcdMemberResource member, CancellationToken cancellationToken)
    {
        using IDisposable turn = await TakeTurnAsync(cancellationToken);
        await LeaveAsync(member, cancellationToken);
        member.Parent.SetMembers(m => m != member && member.Parent.Members.Contains(m));
        await RecordAsync(member, isMember: false, cancellationToken);
    }

    /// <summary>Removes a member and adds it again with an empty folder, so that it gets its data from the others.</summary>
    public async Task ReplaceAsync(EtcdMemberResource member, CancellationToken cancellationToken)
    {
        using IDisposable turn = await TakeTurnAsync(cancellationToken);
        await LeaveAsync(member, cancellationToken);
        await JoinAsync(member, cancellationToken);
    }

    public void Dispose() => _turn.Dispose();

    private async Task LeaveAsync(EtcdMemberResource member, CancellationToken cancellationToken)
    {
        if (member.Parent.Members.Count == 1)
            throw new DistributedApplicationException($"{member.Name} is the only member: the data would be lost with it. Add a member first.");

        // Otherwise its exit would look like a crash. It counts as leaving until it runs again.
        member.IsLeaving = true;
        try
        {
            await RemoveFromClusterAsync(member, cancellationToken);
        }
        catch
        {
            member.IsLeaving = false;
            throw;
        }

        await StopAsync(member, cancellationToken);
        if (Directory.Exists(member.DataDirectory))
            Directory.Delete(member.DataDirectory, recursive: true);
    }

    private async Task RemoveFromClusterAsync(EtcdMemberResource member, CancellationToken cancellationToken)
    {
        EtcdClient client = await clients.GetForCommandAsync(member.Parent, cancellationToken);
        foreach (EtcdMember known in await client.Cluster.ListMembersAsync(cancellationToken: cancellationToken))
        {
            if (known.PeerUrls.Contains(member.Peer.Url))
                await RetryAsync(() => Run(client.Cluster.RemoveMemberAsync(known.Id, null, cancellationToken)), EtcdErrorId.Unhealthy, SettlingTime, cancellationToken);
        }
    }

    private async Task StopAsync(EtcdMemberResource member, CancellationToken cancellationToken)
    {
        if (member.IsPaused)
            await MemberProcess.ResumeAsync(member, notifications);

        if (notifications.TryGetCurrentState(member.Name, out ResourceEvent? now) && KnownResourceStates.TerminalStates.Contains(now.Snapshot.State?.Text))
            return;

        // It also ends by itself, when it learns that it was removed.
        await commands.ExecuteCommandAsync(member, KnownResourceCommands.StopCommand, cancellationToken);
        await notifications.WaitForResourceAsync(member.Name, KnownResourceStates.TerminalStates, cancellationToken);
    }

    private async Task JoinAsync(EtcdMemberResource member, CancellationToken cancellationToken)
    {
        // Left over from an interrupted attempt.
        await RemoveFromClusterAsync(member, cancellationToken);
        if (Directory.Exists(member.DataDirectory))
            Directory.Delete(member.DataDirectory, recursive: true);

        EtcdClient client = await clients.GetAsync(member.Parent, cancellationToken);
        IReadOnlyList<EtcdMember> others = await client.Cluster.ListMembersAsync(cancellationToken: cancellationToken);
        if (others is [var lone] && member.Parent.Members is [var only] && !lone.PeerUrls.Contains(only.Peer.Url))
        {
            // Its ports or TLS settings have changed since its data was created. That did not matter while it had no peers.
            await client.Cluster.UpdateMemberAsync(lone.Id, [only.Peer.Url], null, cancellationToken);
            others = await client.Cluster.ListMembersAsync(cancellationToken: cancellationToken);
        }

        // A learner does not count until it has the data, so the cluster is never worse off.
        EtcdMember added = await RetryAsync(
            () => client.Cluster.AddMemberAsync([member.Peer.Url], isLearner: true, null, cancellationToken), EtcdErrorId.Unhealthy, SettlingTime, cancellationToken);
        member.JoinedCluster = string.Join(',', others.SelectMany(static m => m.PeerUrls.Select(url => $"{NameOf(m)}={url}")).Append($"{member.Name}={member.Peer.Url}"));
        ExecuteCommandResult started = await commands.ExecuteCommandAsync(member, KnownResourceCommands.StartCommand, cancellationToken);
        if (!started.Success)
            throw new DistributedApplicationException($"{member.Name} did not start: {started.Message}");

        member.Parent.SetMembers(m => m == member || member.Parent.Members.Contains(m));
        await RecordAsync(member, isMember: true, cancellationToken);
        await PromoteAsync(client, added, cancellationToken);
        member.JoinedCluster = null;
    }

    // A member that has just joined may not have published its name yet.
    private static string NameOf(EtcdMember member) => member.Name.Length > 0 ? member.Name : $"{member.Id:x}";

    private static async Task PromoteAsync(EtcdClient client, EtcdMember learner, CancellationToken cancellationToken) => await RetryAsync(
        () => Run(client.Cluster.PromoteMemberAsync(learner.Id, null, cancellationToken)), EtcdErrorId.LearnerNotReady, JoinTime, cancellationToken);

    /// <summary>Persists the membership change, and shows it in the dashboard.</summary>
    private async Task RecordAsync(EtcdMemberResource member, bool isMember, CancellationToken cancellationToken)
    {
        EtcdClusterResource cluster = member.Parent;
        cluster.WasReconfigured = true;
        // Until the cluster has its declared size, the next start must not take the missing members for removed ones.
        int declared = cluster.PendingMembers.Count > 0 ? cluster.Members.Count : cluster.DeclaredMembers;
        folders[cluster].RecordChange(cluster.Members.Select(static m => $"{m.Name}={m.Peer.Url}"), declared);
        await notifications.PublishUpdateAsync(member, s => s with { IsHidden = !isMember });
        string? connection = await cluster.ConnectionStringExpression.GetValueAsync(cancellationToken);
        await notifications.PublishUpdateAsync(cluster, s => s with
        {
            Properties = [.. s.Properties.Select(p => p.Name == "resource.connectionString" ? p with { Value = connection } : p)],
        });
        await (await clients.GetAsync(cluster, cancellationToken)).Cluster.SyncEndpointsAsync(cancellationToken);
    }

    private static async ValueTask<bool> Run(ValueTask call)
    {
        await call;
        return true;
    }

    private static async Task<T> RetryAsync<T>(Func<ValueTask<T>> call, EtcdErrorId reason, TimeSpan patience, CancellationToken cancellationToken)
    {
        long start = TimeProvider.System.GetTimestamp();
        while (true)
        {
            try
            {
                return await call();
            }
            catch (EtcdException e) when (e.ErrorId == reason && TimeProvider.System.GetElapsedTime(start) < patience)
            {
                await Task.Delay(RetryDelay, cancellationToken);
            }
        }
    }

    private async Task<IDisposable> TakeTurnAsync(CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        return new SemaphoreReleaser(_turn);
    }

    private sealed class SemaphoreReleaser(SemaphoreSlim semaphore) : IDisposable
    {
        public void Dispose() => semaphore.Release();
    }
}
