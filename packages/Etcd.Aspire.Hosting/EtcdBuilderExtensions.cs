using Aspire.Hosting.Connections;
using Aspire.Hosting.Dashboard;
using Aspire.Hosting.Membership;
using Aspire.Hosting.Publish;
using Aspire.Hosting.Run;
using Aspire.Hosting.Start;
using Aspire.Hosting.Users;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace Aspire.Hosting;

/// <summary>Adds etcd clusters to an application.</summary>
public static class EtcdBuilderExtensions
{
    private const int MembersMax = 7;

    private static readonly CustomResourceSnapshot Hidden =
        new() { ResourceType = "Executable", Properties = [], State = KnownResourceStates.NotStarted, IsHidden = true };

    /// <summary>
    /// Adds an etcd cluster of one member; <see cref="WithMembers"/> changes that. The members are processes on this machine and need no Docker.
    /// Resources that wait for the cluster start once a majority of its members serves requests.
    /// </summary>
    /// <param name="builder">The application.</param>
    /// <param name="name">The name of the resource and of its connection string.</param>
    /// <param name="port">The port for clients; null (the default) for 2379 if it is free, else any other. See <see cref="WithClientPort"/>.</param>
    /// <param name="password">The password of the user "root"; null (the default) for no authentication. See <see cref="WithPassword"/>.</param>
    /// <returns>The cluster, for chaining.</returns>
    /// <example>
    /// <code>
    /// var etcd = builder.AddEtcd("etcd").WithMembers(3).WithDataDirectory("data/etcd");
    /// builder.AddProject&lt;Projects.Orders&gt;("orders").WithReference(etcd).WaitFor(etcd);
    /// </code>
    /// </example>
    public static IResourceBuilder<EtcdClusterResource> AddEtcd(
        this IDistributedApplicationBuilder builder, [ResourceName] string name,
        int? port = null, IResourceBuilder<ParameterResource>? password = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);

        var cluster = new EtcdClusterResource(name) { IsPublished = builder.ExecutionContext.IsPublishMode };
        string check = $"{name}_check";
        builder.Services.TryAddSingleton<ClusterClients>();
        builder.Services.TryAddSingleton<ClusterDirectories>();
        builder.Services.TryAddSingleton<MemberChanges>();
        builder.Services.AddHealthChecks().Add(
            QuietHealthCheck.CreateRegistration(check, services => ClusterHealthCheck.Create(cluster, services)));
        if (!cluster.IsPublished)
        {
            builder.Services.AddBeforeOthers<MemberSupervisor>();
            builder.Services.AddBeforeOthers<ClusterWatcher>();
            builder.Services.AddBeforeOthers<ClusterGrowth>();
            builder.Services.AddBeforeOthers<StartProgress>();
            builder.Services.AddBeforeOthers<ServiceRestarts>();
        }

        if (!builder.Resources.OfType<EtcdClusterResource>().Any())
            builder.Eventing.Subscribe<BeforeStartEvent>((e, _) => PrepareAsync(builder, e));

        IResourceBuilder<EtcdClusterResource> added = builder.AddResource(cluster)
            .WithInitialState(new CustomResourceSnapshot { ResourceType = "etcd cluster", Properties = [] })
            .WithIconName("DatabaseMultiple")
            .WithHealthCheck(check)
            .OnInitializeResource(static async (resource, e, cancellationToken) =>
            {
                await e.Eventing.PublishAsync(new ConnectionStringAvailableEvent(resource, e.Services), cancellationToken);
                await e.Notifications.PublishUpdateAsync(resource, static s => s with { State = KnownResourceStates.Running });
            })
            .WithClusterCommands()
            .WithMembers(1);
        if (cluster.IsPublished)
            PublishStep.Add(added);

        if (port is { } first)
            added.WithClientPort(first);

        return password is null ? added : added.WithPassword(password);
    }

    /// <summary>Sets how many members the cluster has. Three survive the loss of one, five that of two.</summary>
    /// <remarks>If the data directory has fewer members, the cluster grows at startup and keeps its data.</remarks>
    /// <param name="cluster">The cluster.</param>
    /// <param name="count">The number, from 1 to 7. It can only grow with each call.</param>
    /// <returns>The cluster, for chaining.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is out of this range, or smaller than before.</exception>
    public static IResourceBuilder<EtcdClusterResource> WithMembers(this IResourceBuilder<EtcdClusterResource> cluster, int count)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentOutOfRangeException.ThrowIfLessThan(count, Math.Max(1, cluster.Resource.Members.Count));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, MembersMax);

        EtcdClusterResource it = cluster.Resource;
        while (it.MemberSlots.Count < count)
            cluster.ApplicationBuilder.AddMemberSlot(it, check => cluster.ApplicationBuilder.Services.AddHealthChecks().Add(check));

        it.SetMembers(static _ => true);
        it.DeclaredMembers = count;
        return cluster;
    }

    /// <summary>Keeps the cluster's data in a directory across runs. Without this, each run starts with an empty cluster.</summary>
    /// <remarks>Tests use this directory too, unless they call <see cref="EtcdTestingBuilderExtensions.UseTemporaryEtcd"/>.</remarks>
    /// <param name="cluster">The cluster.</param>
    /// <param name="path">The directory, relative to the AppHost's. Each member gets a subdirectory.</param>
    /// <param name="isFresh">Whether to delete the existing data at each start. False by default.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> WithDataDirectory(
        this IResourceBuilder<EtcdClusterResource> cluster, string path, bool isFresh = false)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentException.ThrowIfNullOrEmpty(path);

        cluster.Resource.DataDirectory = Path.GetFullPath(path, cluster.ApplicationBuilder.AppHostDirectory);
        cluster.Resource.IsFresh = isFresh;
        return cluster;
    }

    /// <summary>
    /// Sets the first member's client port. The next port is its peer port, and each further member uses the next two. Without this,
    /// members use etcd's usual client ports (2379, 22379, 32379 and so on) if those are free, and other ports otherwise.
    /// </summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="port">The port, from 1 to 65534.</param>
    /// <returns>The cluster, for chaining.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The port is out of this range.</exception>
    public static IResourceBuilder<EtcdClusterResource> WithClientPort(this IResourceBuilder<EtcdClusterResource> cluster, int port)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentOutOfRangeException.ThrowIfLessThan(port, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, ushort.MaxValue - 1);

        cluster.Resource.PortBase = port;
        return cluster;
    }

    /// <summary>
    /// Enables authentication from the first start. The connection string then contains the user "root" and this password.
    /// </summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="password">The password. Existing data keeps the password that it was created with.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> WithPassword(
        this IResourceBuilder<EtcdClusterResource> cluster, IResourceBuilder<ParameterResource> password)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(password);

        cluster.Resource.PasswordParameter = password.Resource;
        return cluster;
    }

    /// <summary>
    /// Encrypts all connections, with certificates that the AppHost creates and stores with the data. Resources that reference the
    /// cluster get https URLs and trust its CA.
    /// </summary>
    /// <remarks>
    /// On Windows and macOS, .NET programs that do not use the Etcd.Client package must be given the CA file, which is in the connection
    /// property "CaFile". Published containers then expect their certificates in a volume, unless they have <c>PublishWithTls</c>.
    /// </remarks>
    /// <param name="cluster">The cluster.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> WithTls(this IResourceBuilder<EtcdClusterResource> cluster)
    {
        ArgumentNullException.ThrowIfNull(cluster);

        if (cluster.Resource.HasTls)
            return cluster;

        cluster.Resource.HasTls = true;
        foreach (EtcdMemberResource member in cluster.Resource.MemberSlots)
        {
            member.Endpoint(EtcdMemberResource.ClientEndpointName).UriScheme = "https";
            member.Endpoint(EtcdMemberResource.PeerEndpointName).UriScheme = "https";
        }

        return cluster;
    }

    /// <summary>Runs another program as the members, such as the original etcd: <c>WithExecutable("/usr/bin/etcd")</c>.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="path">The program. It gets etcd's flags.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> WithExecutable(this IResourceBuilder<EtcdClusterResource> cluster, string path)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentException.ThrowIfNullOrEmpty(path);

        cluster.Resource.Executable = path;
        foreach (EtcdMemberResource member in cluster.Resource.MemberSlots)
            cluster.ApplicationBuilder.CreateResourceBuilder(member).WithCommand(path);

        return cluster;
    }

    private static async Task PrepareAsync(IDistributedApplicationBuilder builder, BeforeStartEvent e)
    {
        EtcdClusterResource[] clusters = [.. e.Model.Resources.OfType<EtcdClusterResource>()];
        foreach (EtcdClusterResource cluster in clusters)
        {
            // The AppHost's own environment may differ between the machines that publish the chart's values.
            foreach (DeclaredService service in cluster.Services)
                await service.GrantEnvironmentsAsync(builder, cluster.Chart is null ? builder.Environment.EnvironmentName : null);
        }

        if (builder.ExecutionContext.IsPublishMode)
        {
            foreach (EtcdClusterResource cluster in clusters)
                await PublishStep.PrepareAsync(builder.CreateResourceBuilder(cluster), e.Services);

            return;
        }

        e.Services.GetService<TemporaryClusters>()?.Detach();
        // Aspire's CLI sets the variable. Its test host sets the same option, but not in the environment.
        if (Environment.GetEnvironmentVariable("DcpPublisher__RandomizePorts") == "true")
        {
            Array.ForEach(clusters, static cluster => cluster.IsIsolated = true);
            TemporaryClusters.FreeBrowserPorts(e.Model);
        }

        ICollection<HealthCheckRegistration> checks = e.Services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations;
        foreach (EtcdClusterResource cluster in clusters)
        {
            cluster.Seed?.Read();
            while (cluster.MemberSlots.Count < MembersMax)
                builder.AddMemberSlot(cluster, checks.Add);
        }

        ClusterStart.Prepare(
            clusters, e.Services.GetRequiredService<ClusterDirectories>(), e.Services.GetRequiredService<ResourceLoggerService>().GetLogger);
        foreach (EtcdClusterResource cluster in clusters)
        {
            foreach (EtcdMemberResource later in cluster.MemberSlots.Except(cluster.Members))
                builder.CreateResourceBuilder(later).WithExplicitStart().WithInitialState(Hidden);

            LoadTimeout.Extend(builder, cluster);
            if (cluster.Certificates is { } certificates)
                CaTrust.Add(builder, cluster, certificates);
        }

        foreach (IResource resource in e.Model.Resources.Where(static r => r is EtcdMemberResource or EtcdBrowserResource))
            EndpointUrlWorkaround.Use(resource);
    }
}
