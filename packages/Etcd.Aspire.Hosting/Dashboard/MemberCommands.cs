using Aspire.Hosting.Membership;
using Aspire.Hosting.Run;
using Etcd.Client;
using Microsoft.Extensions.DependencyInjection;

namespace Aspire.Hosting.Dashboard;

/// <summary>The buttons that members have in the dashboard.</summary>
internal static class MemberCommands
{
    public static IResourceBuilder<EtcdMemberResource> WithMemberCommands(this IResourceBuilder<EtcdMemberResource> member)
    {
        EtcdMemberResource it = member.Resource;
        return member
            .WithClientButton("lead", "Make it the leader", "Crown", null, it.Parent, async (client, cancellationToken) =>
            {
                EtcdMemberStatus status = await client.Maintenance.GetStatusAsync(it.Client.Url, null, cancellationToken);
                if (status.Leader != status.Header.MemberId)
                    await client.Maintenance.MoveLeaderAsync(status.Header.MemberId, null, cancellationToken);

                return $"{it.Name} leads";
            })
            .WithClientButton("defragment", "Defragment", "Wrench", "Defragment this member?", it.Parent, async (client, cancellationToken) =>
            {
                await client.Maintenance.DefragmentAsync(it.Client.Url, ClusterCommands.LongTimeout, cancellationToken);
                return $"{it.Name} is defragmented";
            })
            .WithButton(
                "replace",
                "Replace",
                "ArrowSwap",
                $"Replace {it.Name}? It leaves the cluster, its data is deleted, and it joins again with the data of the others.",
                async (services, cancellationToken) =>
                {
                    await services.GetRequiredService<MemberChanges>().ReplaceAsync(it, cancellationToken);
                    return $"{it.Name} is a new member, with the data of the others";
                },
                DashboardCommands.IsSettled)
            .WithButton(
                "remove",
                "Remove",
                "Delete",
                $"Remove {it.Name} from the cluster? Its process stops, and its data is deleted.",
                async (services, cancellationToken) =>
                {
                    await services.GetRequiredService<MemberChanges>().RemoveAsync(it, cancellationToken);
                    return $"{it.Name} is removed; {it.Parent.Name} has {it.Parent.Members.Count} left";
                },
                DashboardCommands.IsSettled)
            .WithButton(
                "pause",
                "Pause",
                "Pause",
                $"Pause {it.Name}? It keeps its connections and does not respond, like a machine that hangs.",
                async (services, _) =>
                {
                    await MemberProcess.PauseAsync(it, services.GetRequiredService<ResourceNotificationService>());
                    return $"{it.Name} is paused";
                },
                static state => state == MemberProcess.Paused ? ResourceCommandState.Hidden : DashboardCommands.IsRunning(state))
            .WithButton(
                "resume",
                "Resume",
                "Play",
                null,
                async (services, _) =>
                {
                    await MemberProcess.ResumeAsync(it, services.GetRequiredService<ResourceNotificationService>());
                    return $"{it.Name} has resumed";
                },
                static state => state == MemberProcess.Paused ? ResourceCommandState.Enabled : ResourceCommandState.Hidden);
    }
}
