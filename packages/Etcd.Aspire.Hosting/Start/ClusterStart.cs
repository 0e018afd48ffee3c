using System.Globalization;
using Aspire.Hosting.Connections;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting.Start;

/// <summary>Gives the members of an application's clusters their ports and folders, before anything is started.</summary>
internal static partial class ClusterStart
{
    // An archive keeps everything in its timeline directories (docs/internals/archive-format.md).
    private const string TimelinePattern = "/[0-9]*Z-*/";

    /// <exception cref="DistributedApplicationException">A cluster cannot start as declared; the message says why, and what to
    /// do.</exception>
    public static void Prepare(IReadOnlyList<EtcdClusterResource> clusters, ClusterDirectories folders, Func<IResource, ILogger> log)
    {
        // Clusters that need certain ports choose first: those with a port or with data.
        foreach (EtcdClusterResource cluster in clusters.OrderBy(static c => c.PortBase is null).ThenBy(static c => !Directory.Exists(c.DataDirectory)))
            Prepare(cluster, folders, log(cluster));

        foreach (EtcdMemberResource member in clusters.SelectMany(static c => c.PendingMembers))
            SetPorts(member, MemberPorts.ChoosePending(member, folders[member.Parent].PortClaims));

        MemberPorts.ChooseLater(clusters.SelectMany(static c => c.MemberSlots.Except(c.Members).Except(c.PendingMembers)), SetPorts);
    }

    private static void Prepare(EtcdClusterResource cluster, ClusterDirectories folders, ILogger log)
    {
        var folder = ClusterDirectory.Take(cluster);
        try
        {
            IReadOnlyList<string> stored = cluster.IsFresh ? [] : folder.ReadMembers();
            if (stored.Count > 0)
                TakeStoredMembers(cluster, folder, stored);

            int[] ports = MemberPorts.Choose(cluster, stored.Count > 0 ? PortsOf(stored) : null, folder.PortClaims);
            foreach ((EtcdMemberResource member, int port) in cluster.Members.Zip(ports))
                SetPorts(member, port);

            foreach (EtcdMemberResource member in cluster.MemberSlots)
                member.DataDirectory = Path.Combine(folder.Path, member.Name);

            string scheme = cluster.HasTls ? "https" : "http";
            string[] members = [.. cluster.Members.Zip(ports).Select(m => $"{m.First.Name}={scheme}://localhost:{m.Second + 1}")];
            if (members is [_, _, ..] && stored is [var any, ..] && any.Contains('=') && !members.SequenceEqual(stored))
                throw NeedsItsAddresses(folder.Path, stored, scheme);

            // This comes after the checks, so that a refused start changes nothing.
            folder.Ignore();
            if (cluster.IsFresh)
                folder.DeleteData();

            if (!members.SequenceEqual(stored))
                folder.Record(members);

            // The declared count was lowered to match a removal, so raising it again later means growth.
            if (cluster.DeclaredMembers < folder.ReadDeclared())
                folder.RecordChange(members, members.Length);

            // A second history in its archive would keep the deployment from starting.
            if (cluster is { Archive.IsS3: true, IsPublishedWithoutArchive: false })
            {
                LogBucketOfDeployment(log, cluster.Archive.Location);
                cluster.Archive = null;
            }

            if (cluster is { Archive: not null, Executable: not null })
                LogNoArchive(log);
            else if (cluster.Archive is { IsS3: false } archive)
                GitIgnore.Add(archive.Location, TimelinePattern);

            cluster.Certificates = cluster.HasTls ? ClusterCertificates.Ensure(folder.Certificates, DateTimeOffset.UtcNow) : null;
            cluster.Sealed.ForEach(settings => settings.EnsureKey(folder.Path));
            LogStart(log, string.Join(',', members), folder.Path);
            folders.Add(cluster, folder);
        }
        catch
        {
            folder.Dispose();
            throw;
        }
    }

    [LoggerMessage(LogLevel.Information, "Members: {Members}. Data: {Folder}")]
    private static partial void LogStart(ILogger logger, string members, string folder);

    [LoggerMessage(LogLevel.Warning, "WithArchive has no effect with WithExecutable. If that program has --archive, use WithMemberArgs.")]
    private static partial void LogNoArchive(ILogger logger);

    [LoggerMessage(LogLevel.Information, "This local run is not archived, because a deployment may use {Bucket}. "
        + "If only local runs do, call PublishWithoutArchive() when builder.ExecutionContext.IsRunMode.")]
    private static partial void LogBucketOfDeployment(ILogger logger, string bucket);

    private static void SetPorts(EtcdMemberResource member, int port)
    {
        Set(EtcdMemberResource.ClientEndpointName, port);
        Set(EtcdMemberResource.PeerEndpointName, port + 1);

        void Set(string name, int value)
        {
            EndpointAnnotation endpoint = member.Endpoint(name);
            endpoint.Port = value;
            endpoint.TargetPort = value;
        }
    }

    private static void TakeStoredMembers(EtcdClusterResource cluster, ClusterDirectory folder, IReadOnlyList<string> stored)
    {
        // Commands may have added or removed members. Their changes last as long as the declared count stays the same.
        int? declaredBefore = folder.ReadDeclared();
        int missing = cluster.DeclaredMembers == declaredBefore ? 0 : cluster.DeclaredMembers - stored.Count;
        if (missing < 0)
        {
            throw new DistributedApplicationException(
                $"The etcd data in {folder.Path} belongs to {Count(stored.Count)} and cannot be started with {Count(cluster.Members.Count)}. Start {stored.Count} and remove members in the dashboard, delete the directory, or choose another one.");
        }

        string[] names = [.. stored.Select(static m => m.Split('=')[0])];
        if (names.Except(cluster.MemberSlots.Select(static m => m.Name)).Any())
        {
            throw new DistributedApplicationException(
                $"The etcd data in {folder.Path} belongs to {string.Join(',', names)}, and {cluster.Name} would start without it. Give the cluster its old name, delete the directory, or choose another one.");
        }

        cluster.SetMembers(m => names.Contains(m.Name));
        cluster.PendingMembers = [.. cluster.MemberSlots.Except(cluster.Members).Take(missing)];
        cluster.WasReconfigured = declaredBefore is not null;
    }

    private static DistributedApplicationException NeedsItsAddresses(string path, IReadOnlyList<string> stored, string scheme) =>
        stored.All(m => m.Contains($"={scheme}://", StringComparison.Ordinal))
            ? new($"The members whose data is in {path} know each other by other ports: {string.Join(',', stored)}. Start them on those, delete the directory, or choose another one.")
            : new($"The members whose data is in {path} know each other by other addresses: {string.Join(',', stored)}. Start them {(scheme == "https" ? "without" : "with")} TLS, delete the directory, or choose another one.");

    private static string Count(int members) => members == 1 ? "1 member" : $"{members} members";

    /// <summary>The client ports that belong to the recorded peer ports; null if the peer ports are unknown.</summary>
    private static int[]? PortsOf(IReadOnlyList<string> members)
    {
        int[] ports = [.. members.Select(static m => int.TryParse(m[(m.LastIndexOf(':') + 1)..], CultureInfo.InvariantCulture, out int peer) ? peer - 1 : 0)];
        return ports.Contains(0) ? null : ports;
    }
}
