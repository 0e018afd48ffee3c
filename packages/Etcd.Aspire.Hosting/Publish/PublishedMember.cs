namespace Aspire.Hosting.Publish;

/// <summary>
/// Publishes a member as a container. The resource stays an executable, because others refer to its endpoints; publishers recognize a
/// container by its image annotation.
/// </summary>
internal static class PublishedMember
{
    public const string CertificateDirectory = "/etc/etcd/certificates";

    private const string CertFile = $"{CertificateDirectory}/member.crt";
    private const string KeyFile = $"{CertificateDirectory}/member.key";
    private const int ClientPort = 2379;
    private const int PeerPort = 2380;

    public static IResourceBuilder<EtcdMemberResource> AsPublished(this IResourceBuilder<EtcdMemberResource> member)
    {
        EtcdMemberResource it = member.Resource;
        EndpointAnnotation client = it.Endpoint(EtcdMemberResource.ClientEndpointName);
        client.TargetPort = ClientPort;
        client.Transport = "http2"; // for gRPC
        it.Endpoint(EtcdMemberResource.PeerEndpointName).TargetPort = PeerPort;
        IResourceBuilder<ContainerResource> container = member.AsContainer().WithAnnotation(new ContainerImageAnnotation { Image = "etcd-dotnet" });
        return member
            .WithArgs(context => AddArguments(it, context.Args))
            .WithManifestPublishingCallback(context => context.WriteContainerAsync(container.Resource));
    }

    /// <summary>A view of the member for Aspire's container methods. It shares the member's name and annotations.</summary>
    public static IResourceBuilder<ContainerResource> AsContainer(this IResourceBuilder<EtcdMemberResource> member) =>
        member.ApplicationBuilder.CreateResourceBuilder<ContainerResource>(new Container(member.Resource));

    private static void AddArguments(EtcdMemberResource member, IList<object> arguments)
    {
        EtcdClusterResource cluster = member.Parent;
        // Only the generated Dockerfile has an entry point.
        if (cluster.PublishedServer is not { Image: null })
            arguments.Add("/usr/local/bin/etcd");

        arguments.AddFlag("--name", member.Name);
        arguments.AddFlag("--data-dir", $"{PublishedServer.DataVolumePath}/data");
        bool servesBoth = cluster.PublishedTls is { Plaintext: not EtcdPlaintext.Refused };
        string port = $"://0.0.0.0:{ClientPort}";
        arguments.AddFlag("--listen-client-urls", servesBoth ? $"http{port},https{port}" : member.Client.Scheme + port);
        // Plaintext clients that follow the advertised URLs do not have the CA.
        arguments.AddFlag(
            "--advertise-client-urls",
            servesBoth ? ReferenceExpression.Create($"http://{member.Client.Property(EndpointProperty.HostAndPort)}") : member.Client);
        arguments.AddFlag("--listen-peer-urls", $"{member.Peer.Scheme}://0.0.0.0:{PeerPort}");
        arguments.AddFlag("--initial-advertise-peer-urls", member.Peer);
        arguments.AddFlag("--initial-cluster", cluster.InitialCluster);
        arguments.AddFlag("--initial-cluster-token", cluster.Name);
        if (cluster.HasCertificateVolume)
            arguments.AddClientTls(CertFile, KeyFile);

        arguments.Add("--auto-bootstrap");
        arguments.AddFlag("--listen-metrics-urls", $"http://0.0.0.0:{PublishedServer.MetricsPort}");
        // Without compaction, history fills the quota and writes stop.
        arguments.AddAutoCompaction(cluster.AutoCompaction ?? ("periodic", "1h"));
        arguments.AddArchive(cluster.Archive?.InDirectory(static _ => $"{PublishedServer.ArchiveVolumePath}/archive"));
        string[] grants = [.. cluster.Users.SelectMany(static user => user.Grants), .. cluster.PublishedSignOn?.Grants(cluster.Services) ?? []];
        if (grants.Length > 0)
            arguments.AddFlag("--managed-users", string.Join(',', grants));
    }

    private sealed class Container(EtcdMemberResource member) : ContainerResource(member.Name)
    {
        public override ResourceAnnotationCollection Annotations => member.Annotations;
    }
}
