using Aspire.Hosting.Dashboard;
using Aspire.Hosting.Publish;
using Aspire.Hosting.Run;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Aspire.Hosting;

/// <summary>Makes the resources of members: a process when the application runs, a container when it is published.</summary>
internal static class MemberBuilder
{
    /// <summary>Adds a member resource, current or spare, to the application and its cluster.</summary>
    /// <param name="builder">The application.</param>
    /// <param name="cluster">The cluster.</param>
    /// <param name="addCheck">Registers the member's health check.</param>
    public static IResourceBuilder<EtcdMemberResource> AddMemberSlot(
        this IDistributedApplicationBuilder builder, EtcdClusterResource cluster, Action<HealthCheckRegistration> addCheck)
    {
        (string server, string[] serverArguments) = PackagedProgram.Find(PackagedProgram.Server, builder.AppHostAssembly);
        string name = $"{cluster.Name}-{cluster.MemberSlots.Count}";
        EtcdMemberResource resource = cluster.IsPublished
            ? new StatefulMemberResource(name, server, builder.AppHostDirectory, cluster)
            : new EtcdMemberResource(name, cluster.Executable ?? server, builder.AppHostDirectory, cluster);
        cluster.MemberSlots.Add(resource);
        string scheme = cluster.HasTls ? "https" : "http";
        IResourceBuilder<EtcdMemberResource> member = builder.AddResource(resource)
            .WithIconName(ClusterWatcher.MemberIcon)
            // No proxy: members advertise their own URLs to each other and to clients.
            .WithEndpoint(name: EtcdMemberResource.ClientEndpointName, scheme: scheme, isProxied: false)
            .WithEndpoint(name: EtcdMemberResource.PeerEndpointName, scheme: scheme, isProxied: false);
        member = cluster.IsPublished ? member.AsPublished() : member.AsProcess(serverArguments, addCheck);
        resource.OwnAnnotations = [.. resource.Annotations];
        cluster.ConfigureMember?.Invoke(member);
        return member;
    }

    private static IResourceBuilder<EtcdMemberResource> AsProcess(
        this IResourceBuilder<EtcdMemberResource> member, string[] serverArguments, Action<HealthCheckRegistration> addCheck)
    {
        EtcdMemberResource it = member.Resource;
        string check = $"{it.Name}_check";
        addCheck(QuietHealthCheck.CreateRegistration(
            check, services => new MemberHealthCheck(it, services.GetRequiredService<ClusterClients>())));
        return member
            .WithArgs(context =>
            {
                if (it.Parent.Executable is null)
                    serverArguments.ToList().ForEach(context.Args.Add);
            })
            .WithArgs(
                "--name", it.Name,
                "--listen-client-urls", it.Client,
                "--advertise-client-urls", it.Client,
                "--listen-peer-urls", it.Peer,
                "--initial-advertise-peer-urls", it.Peer)
            .WithArgs(context => AddClusterArguments(it, context.Args))
            .WithEnvironment("DOTNET_ROOT", PackagedProgram.DotnetRoot)
            .WithEnvironment(LocalRuntime.Configure)
            .WithEnvironment(context =>
            {
                if (it.Parent.Executable is not null)
                    return;

                context.EnvironmentVariables.AddLocalAccess(it.Parent);
                context.EnvironmentVariables.AddFairShares(it.Parent);
            })
            .WithHealthCheck(check)
            .WithUrlForEndpoint(EtcdMemberResource.ClientEndpointName, static url => url.DisplayText = "client")
            .WithUrlForEndpoint(EtcdMemberResource.ClientEndpointName, static _ => new() { Url = "/health", DisplayText = "health" })
            .WithUrlForEndpoint(EtcdMemberResource.ClientEndpointName, static _ => new() { Url = "/metrics", DisplayText = "metrics" })
            .WithUrlForEndpoint(EtcdMemberResource.PeerEndpointName, static url => url.DisplayText = "peer")
            .WithMemberCommands()
            .WithOtlpExporter()
            // In development Aspire sets always_on, which ignores that status polls arrive unsampled.
            .WithEnvironment("OTEL_TRACES_SAMPLER", "parentbased_always_on");
    }

    private static void AddClusterArguments(EtcdMemberResource member, IList<object> arguments)
    {
        EtcdClusterResource cluster = member.Parent;
        bool isOwnServer = cluster.Executable is null;
        if (isOwnServer)
        {
            arguments.Add("--rejoin-after-data-loss");
            arguments.AddArchive(cluster.Archive);
            // These clusters start empty on purpose, so they must not wait beside the archive of an earlier run.
            if (cluster is { Archive: not null } and ({ IsFresh: true } or { DataDirectory: null }))
                arguments.Add("--start-empty");
        }
        else
        {
            arguments.AddLocalAccessOfEtcd();
        }

        arguments.AddFlag("--data-dir", member.DataDirectory);
        arguments.AddFlag("--initial-cluster", member.JoinedCluster is { } joined ? joined : cluster.InitialCluster);
        // After a membership change, IDs no longer follow from the flags: a member without data must look itself up by its URLs.
        bool isExisting = member.JoinedCluster is not null || (cluster.WasReconfigured && cluster.Members.Count > 1);
        arguments.AddFlag("--initial-cluster-state", isExisting ? "existing" : "new");
        arguments.AddFlag("--initial-cluster-token", cluster.Token);
        arguments.AddAutoCompaction(cluster.AutoCompaction);
        if (cluster.Certificates is { } certificates)
        {
            arguments.AddClientTls(certificates.CertFile, certificates.KeyFile);
            arguments.AddPeerTls(certificates.CertFile, certificates.KeyFile, certificates.CaFile);
        }
    }
}
