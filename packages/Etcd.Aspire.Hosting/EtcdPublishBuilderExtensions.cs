using System.Diagnostics.CodeAnalysis;
using Aspire.Hosting.Publish;
using Aspire.Hosting.Publish.Chart;

namespace Aspire.Hosting;

/// <summary>Publishes a cluster to the Helm chart, and configures a published cluster. These calls have no effect on a local run.</summary>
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
    /// var etcd = builder.AddEtcd("etcd").WithMembers(3).WithArchive("s3://backups/etcd").PublishAsEtcdChart("registry.example.com/etcd-dotnet");
    /// builder.AddProject&lt;Projects.Orders&gt;("orders").WithEtcdService(etcd).WaitFor(etcd);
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
            Label(releaseNamespace, nameof(releaseNamespace)),
            Label(serviceNamespace ?? releaseNamespace, nameof(serviceNamespace)),
            ChartImage.Parse(image));
        if (cluster.Resource.IsPublished)
            cluster.Resource.Chart = release;

        return cluster;
    }

    /// <summary>
    /// Tells <see cref="PublishAsEtcdChart"/> where a service runs. <c>kubectl apply -k</c> fails if its Deployment does not match.
    /// </summary>
    /// <typeparam name="T">The service's resource type.</typeparam>
    /// <param name="service">The service.</param>
    /// <param name="name">
    /// The Deployment's name; null (the default) for the resource's name in lowercase, followed by "-deployment" if Aspire's Kubernetes
    /// publisher writes it.
    /// </param>
    /// <param name="container">The container's name; null (the default) for the resource's name in lowercase.</param>
    /// <param name="serviceAccount">
    /// The existing account that the Deployment names. With null (the default), the Deployment must name none, and gets a new one.
    /// </param>
    /// <param name="serviceNamespace">The namespace of the pods and of the account; null (the default) for that of the other services.</param>
    /// <returns>The service, for chaining.</returns>
    /// <exception cref="ArgumentException">Kubernetes does not allow one of the names.</exception>
    public static IResourceBuilder<T> WithEtcdDeployment<T>(
        this IResourceBuilder<T> service, string? name = null, string? container = null,
        string? serviceAccount = null, string? serviceNamespace = null)
        where T : IResourceWithEnvironment
    {
        ArgumentNullException.ThrowIfNull(service);

        var deployment = new ServiceDeployment(
            Subdomain(name, nameof(name)),
            Label(container, nameof(container)),
            Subdomain(serviceAccount, nameof(serviceAccount)),
            Label(serviceNamespace, nameof(serviceNamespace)));
        return service.WithAnnotation(deployment, ResourceAnnotationMutationBehavior.Replace);

        static string? Subdomain(string? name, string parameter) =>
            name is null ? null : string.Join('.', name.Split('.').Select(part => Label(part, parameter)));
    }

    /// <summary>
    /// Publishes the cluster without a backup. Publishing needs either this or <c>WithArchive</c>, which then applies only to local runs.
    /// </summary>
    /// <param name="cluster">The cluster.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> PublishWithoutArchive(this IResourceBuilder<EtcdClusterResource> cluster)
    {
        ArgumentNullException.ThrowIfNull(cluster);

        cluster.Resource.IsPublishedWithoutArchive = true;
        return cluster;
    }

    /// <summary>
    /// States that the deployment keeps the members' volumes, and never runs a member twice. Publishing containers needs this for a manifest,
    /// and for any target but Docker Compose and Kubernetes. It does not hold for Azure Container Apps, to which azd deploys a manifest.
    /// </summary>
    /// <param name="cluster">The cluster.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> PublishWithPersistentVolumes(this IResourceBuilder<EtcdClusterResource> cluster)
    {
        ArgumentNullException.ThrowIfNull(cluster);

        cluster.Resource.IsPublishedWithPersistentVolumes = true;
        return cluster;
    }

    /// <summary>Publishes a cluster that serves clients only in plaintext. Anyone on the network can read its passwords, tokens and values.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> PublishWithoutTls(this IResourceBuilder<EtcdClusterResource> cluster)
    {
        ArgumentNullException.ThrowIfNull(cluster);

        cluster.Resource.IsPublishedWithoutTls = true;
        return cluster;
    }

    /// <summary>
    /// Declares that settings are no secrets, although they look so. <see cref="PublishAsEtcdChart"/> then writes them into its files.
    /// </summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="names">Names of settings as their files have them, such as <c>Maps:ApiKey</c>, or of members' variables and flags.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> PublishInClear(this IResourceBuilder<EtcdClusterResource> cluster, params string[] names)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(names);

        cluster.Resource.PublishedInClear.UnionWith(names);
        return cluster;
    }

    /// <summary>
    /// Serves clients over TLS, which is the default, or moves a deployed cluster to it. Members issue and renew their own certificates, and
    /// connection strings carry the CA.
    /// </summary>
    /// <remarks>
    /// Run <c>etcdctl make-ca</c> once. Every deployment must set the parameters <c>{cluster}-issuing-ca</c> and <c>{cluster}-ca-data</c> to its
    /// two values. Without this call, publishing needs them too. They replace the certificate volume of <c>WithTls</c>.
    /// <see cref="PublishAsEtcdChart"/> needs no parameters, because the chart generates the CA.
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
                it.PublishedTls?.IssuingCa ?? Add("issuing-ca", "ETCD_ISSUING_CA"),
                it.PublishedTls?.CaData ?? Add("ca-data", "ETCDCTL_CACERT_DATA"), plaintext);
        }

        return cluster;

        ParameterResource Add(string name, string printed) => cluster.ApplicationBuilder.AddResource(RequiredSecret.Create(
            cluster.ApplicationBuilder,
            $"{it.Name}-{name}",
            $"Run 'etcdctl make-ca' once, and store both values with your pipeline's secrets. This is {printed}.")).Resource;
    }

    /// <summary>
    /// Publishes the key browser as the container <c>{cluster}-browser</c>. People sign in, and the cluster decides their permissions.
    /// </summary>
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

    [return: NotNullIfNotNull(nameof(name))]
    private static string? Label(string? name, string parameter) => name is null || ChartRelease.DnsLabel.IsMatch(name) ? name
        : throw new ArgumentException("A name in Kubernetes has up to 63 lowercase letters, digits and inner hyphens.", parameter);
}
