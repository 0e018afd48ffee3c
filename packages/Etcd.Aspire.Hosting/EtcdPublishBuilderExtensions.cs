using Aspire.Hosting.Publish;

namespace Aspire.Hosting;

/// <summary>Adds TLS and the key browser to a cluster with <c>PublishAsEtcdServer</c>. These calls have no effect on a local run.</summary>
public static class EtcdPublishBuilderExtensions
{
    /// <summary>Serves clients over TLS. Members issue and renew their own certificates, and connection strings carry the CA.</summary>
    /// <remarks>
    /// Run <c>etcdctl make-ca</c> once. Every deployment must set the parameters <c>{cluster}-issuing-ca</c> and <c>{cluster}-ca-data</c> to its
    /// two values. They replace the certificate volume of <c>WithTls</c>.
    /// </remarks>
    /// <param name="cluster">The cluster.</param>
    /// <param name="plaintext">Whether plaintext clients are still served; by default they are refused.</param>
    /// <returns>The cluster, for further calls.</returns>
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
    /// <remarks>The cluster needs <c>WithPassword</c>, but the browser never gets that password. Run one replica, behind a proxy with HTTPS.</remarks>
    /// <param name="cluster">The cluster.</param>
    /// <param name="publicUrl">Where people open it, such as <c>https://etcd.example.com</c>.</param>
    /// <param name="signOn">Single sign-on; null (the default) for passwords only.</param>
    /// <param name="image">An image built from deploy/browser.Dockerfile; null (the default) or empty to build one from this package.</param>
    /// <param name="configure">Configures the container, for example to expose its endpoint "http".</param>
    /// <returns>The cluster, for further calls.</returns>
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

        cluster.Resource.PublishesBrowser = true;
        cluster.Resource.PublishedPeople = signOn is null ? null : PublishedPeople.Of(signOn);
        IResourceBuilder<ContainerResource> browser = PublishedBrowser.Add(cluster, publicUrl, signOn, string.IsNullOrWhiteSpace(image) ? null : image);
        configure?.Invoke(browser);
        return cluster;
    }
}
