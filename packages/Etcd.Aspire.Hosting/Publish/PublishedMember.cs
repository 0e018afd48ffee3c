using System.Text.RegularExpressions;

namespace Aspire.Hosting.Publish;

/// <summary>
/// Publishes a member as a container: of etcd's official image, unless the cluster has a <see cref="PublishedServer"/>. The resource stays
/// an executable, because others refer to its endpoints; publishers recognize a container by its image annotation.
/// </summary>
internal static partial class PublishedMember
{
    public const string EtcdDataDirectory = "/etcd-data";
    public const string CertificateDirectory = "/etc/etcd/certificates";

    private const string CertFile = $"{CertificateDirectory}/member.crt";
    private const string KeyFile = $"{CertificateDirectory}/member.key";
    private const int ClientPort = 2379;
    private const int PeerPort = 2380;
    private const int DnsLabelLengthMax = 63;

    public static IResourceBuilder<EtcdMemberResource> AsPublished(this IResourceBuilder<EtcdMemberResource> member)
    {
        EtcdMemberResource it = member.Resource;
        EndpointAnnotation client = it.Endpoint(EtcdMemberResource.ClientEndpointName);
        client.TargetPort = ClientPort;
        client.Transport = "http2"; // for gRPC
        it.Endpoint(EtcdMemberResource.PeerEndpointName).TargetPort = PeerPort;
        // Always a volume: a member that restarts without its data has forgotten writes that it acknowledged.
        IResourceBuilder<ContainerResource> container = member.AsContainer()
            .WithAnnotation(new ContainerImageAnnotation { Registry = "gcr.io", Image = "etcd-development/etcd", Tag = "v3.7.1" })
            .WithVolume(VolumeNameGenerator.Generate(member, "data"), EtcdDataDirectory);
        return member
            .WithArgs(context => AddArguments(it, context.Args))
            .WithManifestPublishingCallback(context => context.WriteContainerAsync(container.Resource));
    }

    /// <summary>Applies the cluster's settings. Call it once they are final, and before publishers read the model.</summary>
    public static async Task CompleteAsync(IResourceBuilder<EtcdMemberResource> member)
    {
        EtcdClusterResource cluster = member.Resource.Parent;
        IDistributedApplicationBuilder builder = member.ApplicationBuilder;
        if ((FindConflict(cluster) ?? cluster.PublishedTls?.FindProblem(builder) ?? cluster.PublishedBrowser?.FindProblem(builder)) is { } conflict)
            throw new DistributedApplicationException($"{cluster.Name}: {conflict}");

        if (cluster.PublishedServer is { } server)
        {
            await server.ApplyAsync(member);
            return;
        }

        if (cluster.HasTls)
        {
            string volume = VolumeNameGenerator.Generate(member.ApplicationBuilder.CreateResourceBuilder(cluster), "certificates");
            member.AsContainer().WithVolume(volume, CertificateDirectory, isReadOnly: true);
        }

        // Only there: Compose accepts the generated names, and its existing volumes have them.
        if (PublishTarget.Of(member).IsKubernetes)
        {
            UseDnsLabel(member.Resource, EtcdDataDirectory);
            UseDnsLabel(member.Resource, CertificateDirectory);
        }
    }

    /// <summary>A view of the member for Aspire's container methods. It shares the member's name and annotations.</summary>
    public static IResourceBuilder<ContainerResource> AsContainer(this IResourceBuilder<EtcdMemberResource> member) =>
        member.ApplicationBuilder.CreateResourceBuilder<ContainerResource>(new Container(member.Resource));

    public static ContainerMountAnnotation? MountAt(this EtcdMemberResource member, string target) =>
        member.Annotations.OfType<ContainerMountAnnotation>().LastOrDefault(m => m.Target == target);

    private static string? FindConflict(EtcdClusterResource cluster) => cluster switch
    {
        { PublishedServer: null } and ({ PublishedTls: not null } or { PublishedBrowser: not null }) =>
            "PublishWithTls and PublishWithBrowser need PublishAsEtcdServer or PublishAsEtcdChart.",
        { PublishedBrowser: not null, PasswordParameter: null } => "PublishWithBrowser needs WithPassword, or every visitor could change all keys.",
        _ => cluster.PublishedSignOn?.FindProblem(cluster),
    };

    /// <summary>
    /// Makes a volume's name a DNS label, as Kubernetes requires. A name that is already valid may be in use, so it is kept.
    /// </summary>
    private static void UseDnsLabel(EtcdMemberResource member, string target)
    {
        if (member.MountAt(target) is not { Type: ContainerMountType.Volume, Source: { } name } mount)
            return;

        // The end of the name tells the members apart.
        string label = NotInDnsLabel().Replace(name[Math.Max(0, name.Length - DnsLabelLengthMax)..].ToLowerInvariant(), "-").Trim('-');
        member.Annotations[member.Annotations.IndexOf(mount)] = new ContainerMountAnnotation(label, target, mount.Type, mount.IsReadOnly);
    }

    [GeneratedRegex("[^a-z0-9]")]
    private static partial Regex NotInDnsLabel();

    private static void AddArguments(EtcdMemberResource member, IList<object> arguments)
    {
        EtcdClusterResource cluster = member.Parent;
        // Only the generated Dockerfile has an entry point.
        if (cluster.PublishedServer is not { Image: null })
            arguments.Add("/usr/local/bin/etcd");

        arguments.AddFlag("--name", member.Name);
        arguments.AddFlag("--data-dir", cluster.PublishedServer is null ? EtcdDataDirectory : $"{PublishedServer.DataVolumePath}/data");
        bool servesBoth = cluster.PublishedTls is { Plaintext: not EtcdPlaintext.Refused };
        string port = $"://0.0.0.0:{ClientPort}";
        arguments.AddFlag("--listen-client-urls", servesBoth ? $"http{port},https{port}" : member.Client.Scheme + port);
        // Plaintext clients that follow the advertised URLs do not have the CA.
        arguments.AddFlag(
            "--advertise-client-urls", servesBoth ? ReferenceExpression.Create($"http://{member.Client.Property(EndpointProperty.HostAndPort)}") : member.Client);
        arguments.AddFlag("--listen-peer-urls", $"{member.Peer.Scheme}://0.0.0.0:{PeerPort}");
        arguments.AddFlag("--initial-advertise-peer-urls", member.Peer);
        arguments.AddFlag("--initial-cluster", cluster.InitialCluster);
        arguments.AddFlag("--initial-cluster-token", cluster.Name);
        if (cluster.HasCertificateVolume)
            arguments.AddClientTls(CertFile, KeyFile);

        if (cluster.PublishedServer is not null)
        {
            PublishedServer.AddArguments(cluster, arguments);
            return;
        }

        if (cluster.HasTls)
            arguments.AddPeerTls(CertFile, KeyFile, $"{CertificateDirectory}/ca.crt");

        arguments.AddAutoCompaction(cluster.AutoCompaction);
    }

    private sealed class Container(EtcdMemberResource member) : ContainerResource(member.Name)
    {
        public override ResourceAnnotationCollection Annotations => member.Annotations;
    }
}
