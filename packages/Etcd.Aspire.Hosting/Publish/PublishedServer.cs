#pragma warning disable ASPIREPROBES001 // Probes are still experimental in Aspire.

using Aspire.Hosting.Users;

namespace Aspire.Hosting.Publish;

/// <summary>Makes published members run this project's server. The user and the volume paths are those of deploy/Dockerfile.</summary>
/// <param name="Image">The image; null to build one around the packaged server.</param>
/// <param name="JoinSecret">The secret from which members derive mutual TLS for the peer port.</param>
internal sealed record PublishedServer(string? Image, ParameterResource JoinSecret)
{
    public const string DataVolumePath = "/var/lib/etcd";
    public const string ArchiveVolumePath = "/var/etcd";

    private const string MetricsEndpointName = "metrics";
    private const int MetricsPort = 2381;

    public static void AddArguments(EtcdClusterResource cluster, IList<object> arguments)
    {
        arguments.Add("--auto-bootstrap");
        arguments.AddFlag("--listen-metrics-urls", $"http://0.0.0.0:{MetricsPort}");
        // Without compaction, history fills the quota and writes stop.
        arguments.AddAutoCompaction(cluster.AutoCompaction ?? ("periodic", "1h"));
        arguments.AddArchive(cluster.Archive?.InDirectory(static _ => $"{ArchiveVolumePath}/archive"));
        string[] grants = [.. cluster.Users.SelectMany(static user => user.Grants), .. cluster.PublishedSignOn?.Grants(cluster.Services) ?? []];
        if (cluster.PasswordParameter is not null && grants.Length > 0)
            arguments.AddFlag("--managed-users", string.Join(',', grants));
    }

    public async Task ApplyAsync(IResourceBuilder<EtcdMemberResource> member)
    {
        IResourceBuilder<ContainerResource> container = member.AsContainer().WithImageRegistry(null).WithImage(Image ?? "etcd-dotnet");
        if (Image is null)
            ServerImage.AddTo(container);

        // Publishers point the exporter at their dashboard, which would replace a receiver that the AppHost has set.
        Dictionary<string, object> declared = await DeclaredVariables.OfAsync(member.Resource, member.ApplicationBuilder.ExecutionContext);
        if (!declared.ContainsKey("OTEL_EXPORTER_OTLP_ENDPOINT"))
            member.WithOtlpExporter();

        member.Resource.Endpoint(EtcdMemberResource.PeerEndpointName).UriScheme = "https";
        if (member.Resource.Parent.PublishedTls is { } tls)
        {
            member.Resource.Endpoint(EtcdMemberResource.ClientEndpointName).UriScheme = tls.IsUsedByServices ? "https" : "http";
            member.WithEnvironment(context => context.EnvironmentVariables["ETCD_ISSUING_CA"] = tls.IssuingCa);
        }

        if (member.Resource.Parent.PublishedSignOn is { } people)
        {
            if (declared.ContainsKey("ETCD_AUTH_ISSUERS") || declared.ContainsKey("ETCD_MANAGED_TOKEN_USERS") || declared.ContainsKey("ETCD_MANAGED_USERS"))
                throw new DistributedApplicationException($"{member.Resource.Name}: EtcdSingleSignOn would replace the issuers or users in its variables.");

            member.WithEnvironment("ETCD_AUTH_ISSUERS", people.Issuers).WithEnvironment("ETCD_MANAGED_TOKEN_USERS", string.Join(',', people.Users));
        }

        // Publishers treat variables as secrets, but not arguments.
        member.WithEnvironment(context =>
        {
            context.EnvironmentVariables.TryAdd("ETCD_JOIN_SECRET", JoinSecret);
            context.EnvironmentVariables.AddFairShares(member.Resource.Parent);
            if (member.Resource.Parent.PasswordParameter is not { } password)
                return;

            context.EnvironmentVariables["ETCD_INITIAL_ROOT_PASSWORD"] = password;
            // An empty list revokes the last user. The server ignores an empty variable, and a flag would override the AppHost's own list.
            if (member.Resource.Parent is { Users.Count: 0, PublishedSignOn: null })
                context.EnvironmentVariables.TryAdd("ETCD_MANAGED_USERS", ",");

            foreach (ServiceUser user in member.Resource.Parent.Users)
            {
                context.EnvironmentVariables[user.PasswordVariable] = user.Password;
                if (user.PreviousPassword is { } previous)
                    context.EnvironmentVariables[user.PreviousPasswordVariable] = previous;
            }
        });
        AddVolumes(member.Resource, container);
        AddProbes(member);
    }

    private static void AddVolumes(EtcdMemberResource member, IResourceBuilder<ContainerResource> container)
    {
        // The volume of etcd's image belongs to root and may record http peer URLs, so it is left as it is.
        if (member.MountAt(PublishedMember.EtcdDataDirectory) is { } unused)
            member.Annotations.Remove(unused);

        Add($"{member.Name}-data", DataVolumePath);
        if (member.Parent.HasCertificateVolume)
            Add($"{member.Parent.Name}-certificates", PublishedMember.CertificateDirectory, isReadOnly: true);

        if (member.Parent.Archive is { IsS3: false })
            Add($"{member.Parent.Name}-archive", ArchiveVolumePath);

        // Kubernetes requires DNS labels as volume names. Those that Aspire generates contain the dots of the application's name.
        void Add(string name, string target, bool isReadOnly = false)
        {
            if (member.MountAt(target) is null)
                container.WithVolume(name.ToLowerInvariant(), target, isReadOnly);
        }
    }

    /// <summary>
    /// There is no readiness probe: members reach each other through Services that route only to ready pods, and readiness needs a quorum,
    /// so the cluster would never start.
    /// </summary>
    private static void AddProbes(IResourceBuilder<EtcdMemberResource> member)
    {
        // The Kubernetes publisher copies the endpoint's scheme into the probe, where the API server accepts only upper case.
        string scheme = PublishTarget.Of(member).IsKubernetes ? "HTTP" : "http";
        member.WithEndpoint(name: MetricsEndpointName, scheme: scheme, targetPort: MetricsPort, isProxied: false);
        // Allows ten minutes to open a large store.
        Add(ProbeType.Startup, periodSeconds: 2, failureThreshold: 300);
        Add(ProbeType.Liveness, periodSeconds: 10, failureThreshold: 6);

        void Add(ProbeType type, int periodSeconds, int failureThreshold)
        {
            if (member.Resource.Annotations.OfType<ProbeAnnotation>().Any(p => p.Type == type))
                return;

            member.WithAnnotation(new EndpointProbeAnnotation
            {
                Type = type,
                EndpointReference = member.GetEndpoint(MetricsEndpointName),
                Path = "/livez",
                PeriodSeconds = periodSeconds,
                TimeoutSeconds = 5,
                FailureThreshold = failureThreshold,
                SuccessThreshold = 1,
            });
        }
    }
}
