using System.Globalization;
using Aspire.Hosting.Membership;
using Aspire.Hosting.Start;
using Etcd.Client;
using Etcd.Server.Io.Os;
using Microsoft.Extensions.DependencyInjection;

namespace Aspire.Hosting.Dashboard;

/// <summary>The buttons that clusters have in the dashboard.</summary>
internal static class ClusterCommands
{
    /// <summary>A timeout longer than any healthy cluster needs. Snapshots and defragmentation copy the whole database.</summary>
    public static readonly EtcdCallOptions LongTimeout = new() { Timeout = TimeSpan.FromMinutes(10) };

    public static IResourceBuilder<EtcdClusterResource> WithClusterCommands(this IResourceBuilder<EtcdClusterResource> cluster) => cluster
        .WithDiagnoseButton()
        .WithClientButton("snapshot", "Take a snapshot", "Save", null, cluster.Resource, async (client, cancellationToken) =>
        {
            string folder = Path.Combine(cluster.ApplicationBuilder.AppHostDirectory, "snapshots");
            GitIgnore.Add(folder, $"/{cluster.Resource.Name}-*.db");
            string file = Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"{cluster.Resource.Name}-{DateTime.Now:yyyyMMdd-HHmmss}.db"));
            await using (EtcdSnapshotStream snapshot = await client.Maintenance.SnapshotAsync(null, LongTimeout, cancellationToken))
            await using (FileStream target = PrivateFile.Create(file))
                await snapshot.CopyToAsync(target, cancellationToken);

            return $"Saved {file}";
        })
        .WithClientButton("compact", "Compact", "ArrowMinimize", "Delete the history? Keys keep their values.", cluster.Resource, static async (client, cancellationToken) =>
        {
            long revision = (await client.Kv.GetRangeAsync(EtcdRange.Single("\0"), new() { CountOnly = true }, cancellationToken)).Header.Revision;
            await client.Kv.CompactAsync(revision, cancellationToken: cancellationToken);
            return string.Create(CultureInfo.InvariantCulture, $"Compacted up to revision {revision}");
        })
        .WithButton(
            "add-member",
            "Add a member",
            "DatabasePlugConnected",
            "Add a member? It gets the data from the others, then it votes. The cluster keeps it at the next start.",
            async (services, cancellationToken) =>
            {
                EtcdMemberResource added = await services.GetRequiredService<MemberChanges>().AddAsync(cluster.Resource, cancellationToken);
                return $"{added.Name} is the new member, at {added.Client.Url}";
            },
            DashboardCommands.IsRunning);
}
