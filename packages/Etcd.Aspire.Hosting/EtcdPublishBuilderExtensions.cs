using Aspire.Hosting.Publish;
using Aspire.Hosting.Publish.Chart;

namespace Aspire.Hosting;

/// <summary>Publishes a cluster to the Helm chart, and adds TLS and the key browser to a published cluster. These calls have no effect on a local run.</summary>
public static class EtcdPublishBuilderExtensions
{
    private const int ReleaseNameLengthMax = 52;

    /// <summary>
    /// Publishes the cluster as values for this project's Helm chart, in place of containers. The installation has TLS, authentication, an
    /// audit log and a network policy, and each service signs in with its own service account.
    /// </summary>
    /// <remarks>
    /// Publishing writes the values, a patch for each service's Deployment, and the seeded settings into a directory named after the cluster.
    /// They hold no secret, and can be committed. Services must connect with <c>WithEtcdService</c> or <c>WithEtcdUser</c>. The chart generates
    /// root's password and the CA, so <c>WithPassword</c> and <c>WithTls</c> apply only to local runs.
    /// </remarks>
    /// <param name="cluster">The cluster. Its name, in lowercase, is that of the release.</param>
    /// <param name="image">An image built from the repository's deploy/Dockerfile. Without a tag, it has the chart's version.</param>
    /// <param name="releaseNamespace">The namespace in which you install the chart.</param>
    /// <param name="serviceNamespace">The namespace of the services' pods; null (the default) for the release's.</param>
    /// <returns>The cluster, for chaining.</returns>
    /// <exception cref="ArgumentException">The image or a namespace is invalid, or the cluster's name has more than 52 characters.</exception>
    /// <example>
    /// <code>
    /// var etcd = builder.AddEtcd("etcd").WithMembers(3).PublishAsEtcdChart("registry.example.com/etcd-dotnet");
    /// builder.AddProject&lt;Projects.Orders&gt;("orders").WithEtcdService(etcd, locks: ["[service]/"]).WaitFor(etcd);
    /// </code>
    /// </example>
    public static IResourceBuilder<EtcdClusterResource> PublishAsEtcdChart(
        this IResourceBuilder<EtcdClusterResource> cluster, string image, string releaseNamespace = "default", string? serviceNamespace = null)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(image);
        ArgumentNullException.ThrowIfNull(releaseNamespace);
        if (cluster.Resource.Name.Length > ReleaseNameLengthMax)
            throw new ArgumentException($"The chart takes a name of at most {ReleaseNameLengthMax} characters.", nameof(cluster));

        var release = new ChartRelease(
            cluster.Resource.Name.ToLowerInvariant(),
            Namespace(releaseNamespace, nameof(releaseNamespace)),
            Namespace(serviceNamespace ?? releaseNamespace, nameof(serviceNamespace)),
            ChartImage.Parse(image));
        if (cluster.Resource.IsPublished)
            cluster.Resource.Chart = release;

        return cluster;

        static string Namespace(string name, string parameter) => ChartRelease.DnsLabel.IsMatch(name) ? name
            : throw new ArgumentException("A namespace has up to 63 lowercase letters, digits and inner hyphens.", parameter);
    }

    /// <summary>Serves clients over TLS. Members issue and renew their own certificates, and connection strings carry the CA.</summary>
    /// <remarks>
    /// Run <c>etcdctl make-ca</c> once. Every deployment must set the parameters <c>{cluster}-issuing-ca</c> and <c>{cluster}-ca-data</c> to its
    /// two values. They replace the certificate volume of <c>WithTls</c>. With <see cref="PublishAsEtcdChart"/>, TLS is always on and
    /// needs no parameters, so this call only sets the stage of a move to TLS.
    /// </remarks>
    /// <param name="cluster">The cluster.</param>
    /// <param name="plaintext">Whether plaintext clients are still served; by default they are refused.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> PublishWithTls(
        this IResourceBuilder<EtcdClusterResource> cluster, EtcdPlaintext plaintext = EtcdPlaintext.Refused)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        if (!Enum.IsDefined(plaintext))
            throw new ArgumentOutOfRangeException(nameof(plaintext));

        EtcdClusterResource it = cluster.Resource;
        if (it.IsPublished)
        {
            it.PublishedTls = new PublishedTls(
                it.PublishedTls?.IssuingCa ?? Add("issuing-ca", "ETCD_ISSUING_CA"), it.PublishedTls?.CaData ?? Add("ca-data", "ETCDCTL_CACERT_DATA"), plaintext);
        }

        return cluster;

        ParameterResource Add(string name, string printed) => cluster.ApplicationBuilder.AddResource(RequiredSecret.Create(
            cluster.ApplicationBuilder,
            $"{it.Name}-{name}",
            $"Run 'etcdctl make-ca' once, and store both values with your pipeline's secrets. This is {printed}.")).Resource;
    }

    /// <summary>Publishes the key browser as the container <c>{cluster}-browser</c>. People sign in, and the cluster decides their permissions.</summary>
    /// <remarks>The cluster needs <c>WithPassword</c>, but the browser never gets that password. Run one replica, behind a proxy with HTTPS.
    /// With <see cref="PublishAsEtcdChart"/>, the chart runs it, by default from the members' image name with "-browser" appended.</remarks>
    /// <param name="cluster">The cluster.</param>
    /// <param name="publicUrl">Where people open it, such as <c>https://etcd.example.com</c>.</param>
    /// <param name="signOn">Single sign-on; null (the default) for passwords only.</param>
    /// <param name="image">An image built from deploy/browser.Dockerfile; null (the default) or empty to build one from this package.</param>
    /// <param name="configure">Configures the container, for example to expose its endpoint "http".</param>
    /// <returns>The cluster, for chaining.</returns>
    /// <exception cref="ArgumentException">The URL or the sign-on settings are invalid.</exception>
    public static IResourceBuilder<EtcdClusterResource> PublishWithBrowser(
        this IResourceBuilder<EtcdClusterResource> cluster,
        string publicUrl,
        EtcdSingleSignOn? signOn = null,
        string? image = null,
        Action<IResourceBuilder<ContainerResource>>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        if (!cluster.Resource.IsPublished)
            return cluster;

        if (!Uri.TryCreate(publicUrl, UriKind.Absolute, out Uri? url)
            || url is not ({ PathAndQuery: "/", UserInfo: "" } and ({ Scheme: "https" } or { Scheme: "http", IsLoopback: true })))
        {
            throw new ArgumentException("The browser's URL must be https://host, or http on localhost, without a path.", nameof(publicUrl));
        }

        cluster.Resource.PublishedSignOn = signOn is null ? null : PublishedSignOn.Of(signOn);
        image = string.IsNullOrWhiteSpace(image) ? null : image;
        IResourceBuilder<ContainerResource> browser = PublishedBrowser.Add(cluster, publicUrl, signOn, image);
        cluster.Resource.PublishedBrowser = new PublishedBrowser(browser.Resource, publicUrl, signOn, image, IsConfigured: configure is not null);
        configure?.Invoke(browser);
        return cluster;
    }
}
