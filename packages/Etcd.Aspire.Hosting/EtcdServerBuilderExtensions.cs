using System.Globalization;
using Aspire.Hosting.Publish;
using Etcd.Server.Primitives;

namespace Aspire.Hosting;

/// <summary>Configures the server that the members of an etcd cluster run. The order of these calls does not matter.</summary>
public static class EtcdServerBuilderExtensions
{
    /// <summary>
    /// Publishes the members as containers of this package's server, with TLS, authentication, a protected peer port, volumes, probes and
    /// auto-compaction. Has no effect on a local run.
    /// </summary>
    /// <remarks>
    /// The cluster needs <c>WithPassword</c>, and <see cref="WithArchive"/> or <c>PublishWithoutArchive</c>. Every deployment must set the
    /// parameter <c>{cluster}-join-secret</c> to the same random value, such as from <c>openssl rand -hex 32</c>, and the CA's parameters that
    /// <c>PublishWithTls</c> describes.
    /// </remarks>
    /// <param name="cluster">The cluster.</param>
    /// <param name="image">
    /// An image built from the repository's deploy/Dockerfile, with its tag or digest; null (the default) or empty to generate a
    /// Dockerfile around the server in this package.
    /// </param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> PublishAsEtcdServer(
        this IResourceBuilder<EtcdClusterResource> cluster, string? image = null)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        if (!cluster.Resource.IsPublished)
            return cluster;

        IDistributedApplicationBuilder builder = cluster.ApplicationBuilder;
        ParameterResource joinSecret = cluster.Resource.PublishedServer?.JoinSecret
            ?? builder.AddResource(RequiredSecret.Create(builder, $"{cluster.Resource.Name}-join-secret")).Resource;
        cluster.Resource.PublishedServer = new PublishedServer(string.IsNullOrWhiteSpace(image) ? null : image, joinSecret);
        return cluster;
    }

    /// <summary>Copies every write to an archive, from which the cluster can be restored to any second.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="location">
    /// <c>s3://bucket/prefix</c>, or a directory relative to the AppHost's. Published members share a volume in place of the directory.
    /// A local run uses a bucket only with <c>PublishWithoutArchive</c>. Pass S3 credentials with <see cref="ConfigureMembers"/>.
    /// </param>
    /// <param name="s3Endpoint">The URL of the S3 store; null (the default) for Amazon's.</param>
    /// <param name="retentionDays">How many days the archive reaches back, 30 by default; 0 keeps everything.</param>
    /// <returns>The cluster, for chaining.</returns>
    /// <exception cref="ArgumentException">The location has another URL scheme, or an S3 endpoint is given for a directory.</exception>
    public static IResourceBuilder<EtcdClusterResource> WithArchive(
        this IResourceBuilder<EtcdClusterResource> cluster, string location, string? s3Endpoint = null, int retentionDays = 30)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentException.ThrowIfNullOrWhiteSpace(location);
        ArgumentOutOfRangeException.ThrowIfNegative(retentionDays);

        // The server does the same, but its arguments would show in the dashboard and in published files.
        if (Redaction.HasUrlCredentials(location) || Redaction.HasUrlCredentials(s3Endpoint ?? ""))
            throw new ArgumentException($"The archive is invalid: {Redaction.UrlRefusal}.", nameof(location));

        var archive = new ArchiveSettings(location, s3Endpoint, retentionDays);
        if (!archive.IsS3 && (s3Endpoint is not null || location.Contains("://", StringComparison.Ordinal)))
            throw new ArgumentException("The archive must be s3://bucket/prefix, or a directory without an S3 endpoint.", nameof(location));

        cluster.Resource.Archive = archive.InDirectory(path => Path.GetFullPath(path, cluster.ApplicationBuilder.AppHostDirectory));
        return cluster;
    }

    /// <summary>
    /// Compacts history older than a period. By default a cluster keeps all history, or an hour of it once it is published with
    /// <see cref="PublishAsEtcdServer"/>.
    /// </summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="retention">The period, rounded up to whole seconds. Zero turns auto-compaction off.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> WithAutoCompaction(this IResourceBuilder<EtcdClusterResource> cluster, TimeSpan retention)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentOutOfRangeException.ThrowIfLessThan(retention, TimeSpan.Zero);

        cluster.Resource.AutoCompaction = ("periodic", string.Create(CultureInfo.InvariantCulture, $"{Math.Ceiling(retention.TotalSeconds)}s"));
        return cluster;
    }

    /// <summary>Compacts all history but the latest revisions, every five minutes.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="revisions">How many revisions to keep. Zero turns auto-compaction off.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> WithAutoCompaction(this IResourceBuilder<EtcdClusterResource> cluster, long revisions)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentOutOfRangeException.ThrowIfNegative(revisions);

        cluster.Resource.AutoCompaction = ("revision", revisions.ToString(CultureInfo.InvariantCulture));
        return cluster;
    }

    /// <summary>Passes flags to every member, local or published. They follow this package's flags, and so override them.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="args">The arguments, such as <c>"--quota-backend-bytes=8589934592"</c>.</param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> WithMemberArgs(this IResourceBuilder<EtcdClusterResource> cluster, params string[] args)
    {
        ArgumentNullException.ThrowIfNull(args);

        return cluster.ConfigureMembers(member => member.WithArgs(args));
    }

    /// <summary>Configures every member, including later ones: environment variables, for example, or a publisher's settings.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="configure">
    /// Called once per member. In a local run it is also called for the members that the dashboard can add. The application is built by
    /// then, so it must not register services.
    /// </param>
    /// <returns>The cluster, for chaining.</returns>
    public static IResourceBuilder<EtcdClusterResource> ConfigureMembers(
        this IResourceBuilder<EtcdClusterResource> cluster, Action<IResourceBuilder<EtcdMemberResource>> configure)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(configure);

        cluster.Resource.ConfigureMember += configure;
        foreach (EtcdMemberResource member in cluster.Resource.MemberSlots)
            configure(cluster.ApplicationBuilder.CreateResourceBuilder(member));

        return cluster;
    }
}
