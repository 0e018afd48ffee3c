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
    public const int MetricsPort = 2381;

    private const string MetricsEndpointName = "metrics";

    /// <summary>The volume that the member has or gets at a path; null for none. Kubernetes refuses the names that Aspire would generate.</summary>
    public static string? VolumeAt(EtcdMemberResource member, string path) => MountAt(member, path)?.Source ?? (path switch
    {
        DataVolumePath => $"{member.Name}-data",
        ArchiveVolumePath when member.Parent.Archive is { IsS3: false } => $"{member.Parent.Name}-archive",
        PublishedMember.CertificateDirectory when member.Parent.HasCertificateVolume => $"{member.Parent.Name}-certificates",
        _ => null,
    })?.ToLowerInvariant();

    public async Task ApplyAsync(IResourceBuilder<EtcdMemberResource> member)
    {
        EtcdClusterResource cluster = member.Resource.Parent;
        IResourceBuilder<ContainerResource> container = member.AsContainer().WithImage(Image ?? "etcd-dotnet");
        if (Image is null)
            ServerImage.AddTo(container);

        // Publishers point the exporter at their dashboard, which would replace a receiver that the AppHost has set.
        Dictionary<string, object> declared = await DeclaredVariables.OfAsync(member.Resource, member.ApplicationBuilder.ExecutionContext);
        if (!declared.ContainsKey("OTEL_EXPORTER_OTLP_ENDPOINT"))
            member.WithOtlpExporter();

        member.Resource.Endpoint(EtcdMemberResource.PeerEndpointName).UriScheme = "https";
        if (cluster.PublishedTls is { } tls)
        {
            member.Resource.Endpoint(EtcdMemberResource.ClientEndpointName).UriScheme = tls.IsUsedByServices ? "https" : "http";
            member.WithEnvironment(context => context.EnvironmentVariables["ETCD_ISSUING_CA"] = tls.IssuingCa);
        }

        if (cluster.PublishedSignOn is { } people)
        {
            string[] replaced = ["ETCD_AUTH_ISSUERS", "ETCD_MANAGED_TOKEN_USERS", "ETCD_MANAGED_USERS"];
            if (replaced.Any(declared.ContainsKey))
            {
                throw new DistributedApplicationException(
                    $"{member.Resource.Name}: EtcdSingleSignOn would replace the issuers or users in its variables.");
            }

            member.WithEnvironment("ETCD_AUTH_ISSUERS", people.Issuers).WithEnvironment("ETCD_MANAGED_TOKEN_USERS", string.Join(',', people.Users));
        }

        // Publishers treat variables as secrets, but not arguments.
        member.WithEnvironment(context =>
        {
            context.EnvironmentVariables.TryAdd("ETCD_JOIN_SECRET", JoinSecret);
            context.EnvironmentVariables.AddFairShares(cluster);
            context.EnvironmentVariables["ETCD_INITIAL_ROOT_PASSWORD"] = cluster.PasswordParameter!;
            // An empty list revokes the last user. The server ignores an empty variable, and a flag would override the AppHost's own list.
            if (cluster is { Users.Count: 0, PublishedSignOn: null })
                context.EnvironmentVariables.TryAdd("ETCD_MANAGED_USERS", ",");

            foreach (ServiceUser user in cluster.Users)
            {
                context.EnvironmentVariables[user.PasswordVariable] = user.Password;
                if (user.PreviousPassword is { } previous)
                    context.EnvironmentVariables[user.PreviousPasswordVariable] = previous;
            }
        });
        foreach (string path in (string[])[DataVolumePath, PublishedMember.CertificateDirectory, ArchiveVolumePath])
        {
            if (MountAt(member.Resource, path) is null && VolumeAt(member.Resource, path) is { } volume)
                container.WithVolume(volume, path, isReadOnly: path == PublishedMember.CertificateDirectory);
        }

        AddProbes(member);
    }

    private static ContainerMountAnnotation? MountAt(EtcdMemberResource member, string path) =>
        member.Annotations.OfType<ContainerMountAnnotation>().LastOrDefault(mount => mount.Target == path);

    /// <summary>
    /// There is no readiness probe: members reach each other through Services that route only to ready pods, and readiness needs a quorum,
    /// so the cluster would never start.
    /// </summary>
    private static void AddProbes(IResourceBuilder<EtcdMemberResource> member)
    {
        // The Kubernetes publisher copies the endpoint's scheme into the probe, where the API server accepts only upper case.
        string scheme = PublishTarget.Of(member.Resource, member.ApplicationBuilder).IsKubernetes ? "HTTP" : "http";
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
