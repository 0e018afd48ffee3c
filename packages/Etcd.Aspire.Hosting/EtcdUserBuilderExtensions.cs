using Aspire.Hosting.Connections;
using Aspire.Hosting.Publish;
using Aspire.Hosting.Users;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting;

/// <summary>Connects services to an etcd cluster with limited permissions.</summary>
public static partial class EtcdUserBuilderExtensions
{
    /// <summary>
    /// References a cluster as the service's own user, which can access only the given prefixes. Use it in place of <c>WithReference</c>,
    /// which connects as root. <see cref="EtcdServiceBuilderExtensions.WithEtcdService"/> adds the prefixes for settings, discovery and locks.
    /// </summary>
    /// <remarks>
    /// The cluster needs <c>WithPassword</c>. The user's password is the parameter
    /// <c>{cluster}-{user}-password</c>. A local run generates it; every deployment must set it to the same value. Each start of the cluster
    /// revokes what is no longer declared. With <c>PublishAsEtcdChart</c>, the user signs in with a service account of its name instead.
    /// </remarks>
    /// <typeparam name="T">The service's resource type.</typeparam>
    /// <param name="service">The service.</param>
    /// <param name="cluster">The cluster.</param>
    /// <param name="read">The prefixes that the service may read and watch.</param>
    /// <param name="readWrite">The prefixes that it may also write.</param>
    /// <param name="userName">
    /// Letters, digits and hyphens, converted to lowercase; null (the default) for the service's name. Services that share a user share all
    /// of its prefixes.
    /// </param>
    /// <param name="connectionName">The name of the connection string; null (the default) for the cluster's name.</param>
    /// <param name="limits">What the user may do through each member; null (the default) for no limits. Only this project's server has them.</param>
    /// <returns>The service, for chaining.</returns>
    /// <exception cref="ArgumentException">
    /// There is no prefix, a prefix is empty, the name is invalid or "root", a limit is invalid, or the user already has other limits.
    /// </exception>
    /// <example>
    /// <code>
    /// var etcd = builder.AddEtcd("etcd", password: builder.AddParameter("etcd-password", secret: true));
    /// builder.AddProject&lt;Projects.Orders&gt;("orders").WithEtcdUser(etcd, read: ["config/"], readWrite: ["orders/"]).WaitFor(etcd);
    /// </code>
    /// </example>
    public static IResourceBuilder<T> WithEtcdUser<T>(
        this IResourceBuilder<T> service,
        IResourceBuilder<EtcdClusterResource> cluster,
        string[]? read = null,
        string[]? readWrite = null,
        string? userName = null,
        string? connectionName = null,
        EtcdUserLimits? limits = null)
        where T : IResourceWithEnvironment
    {
        ArgumentNullException.ThrowIfNull(service);
        ArgumentNullException.ThrowIfNull(cluster);
        read ??= [];
        readWrite ??= [];
        if (read.Length + readWrite.Length == 0 || read.Concat(readWrite).Any(string.IsNullOrEmpty))
            throw new ArgumentException("A user needs at least one prefix, and no prefix may be empty.");

        string name = ServiceUser.NameFrom(userName ?? service.Resource.Name, nameof(userName));
        ServiceUser? user = cluster.Resource.Users.Find(u => u.UserName == name);
        if (limits is { IsValid: false })
            throw new ArgumentException("A limit must be positive, and WritePeriod between a second and 30 days.", nameof(limits));
        if (limits is not null && user?.Limits is { } earlier && earlier != limits)
            throw new ArgumentException($"The user '{name}' already has other limits. Services that share a user share its limits.", nameof(limits));

        user ??= AddUser(cluster, name);
        user.Limits ??= limits;
        user.Allow(read, readWrite);
        user.Connections.Add((service.Resource, connectionName ?? cluster.Resource.Name));
        return service.WithReference(cluster.ApplicationBuilder.CreateResourceBuilder(user), connectionName ?? cluster.Resource.Name);
    }

    /// <summary>Lets a user of a published cluster sign in with its previous password too, while its services move to the current one.</summary>
    /// <remarks>
    /// Each deployment must set the parameter <c>{cluster}-{user}-previous-password</c>, which only the members receive. Deploy without this
    /// call to end the overlap. A local run has no overlap, and logs a warning.
    /// </remarks>
    /// <param name="cluster">The cluster.</param>
    /// <param name="userName">A user that <c>WithEtcdUser</c> or <c>WithEtcdService</c> has already declared.</param>
    /// <returns>The cluster, for chaining.</returns>
    /// <exception cref="ArgumentException">There is no such user.</exception>
    public static IResourceBuilder<EtcdClusterResource> WithPreviousPassword(this IResourceBuilder<EtcdClusterResource> cluster, string userName)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(userName);
        string name = ServiceUser.NameFrom(userName, nameof(userName));
        ServiceUser user = cluster.Resource.Users.Find(u => u.UserName == name) ?? throw new ArgumentException(
            $"'{cluster.Resource.Name}' has no user '{name}'. Call WithEtcdUser or WithEtcdService first.", nameof(userName));
        user.PreviousPassword ??= RequiredSecret.Create(
            cluster.ApplicationBuilder, $"{cluster.Resource.Name}-{name}-previous-password", "It is the password that running services still use.");
        return cluster;
    }

    private static ServiceUser AddUser(IResourceBuilder<EtcdClusterResource> cluster, string name)
    {
        if (cluster.Resource.Users.Count == 0)
            cluster.ApplicationBuilder.Eventing.Subscribe<BeforeStartEvent>((e, _) => CheckAsync(cluster.Resource, e));

        string parameter = $"{cluster.Resource.Name}-{name}-password";
        ParameterResource password = cluster.Resource.IsPublished
            ? RequiredSecret.Create(cluster.ApplicationBuilder, parameter)
            : ParameterResourceBuilderExtensions.CreateDefaultPasswordParameter(cluster.ApplicationBuilder, parameter, special: false);
        var user = new ServiceUser(cluster.Resource, name, password);
        cluster.Resource.Users.Add(user);
        // The manifest must define it. In a local run it would only be an idle row in the dashboard.
        if (cluster.Resource.IsPublished)
            cluster.ApplicationBuilder.AddResource(user);

        return user;
    }

    private static Task CheckAsync(EtcdClusterResource cluster, BeforeStartEvent e)
    {
        if (e.Model.Resources.FirstOrDefault(r => r.RefersTo(cluster) && cluster.Users.Any(r.RefersTo)) is { } service)
        {
            throw new DistributedApplicationException(
                $"'{service.Name}' has its own user in '{cluster.Name}', but WithReference would also give it root's password. Remove that call.");
        }

        if (cluster is { PasswordParameter: null, IsPublished: false })
            LogNotEnforced(e.Services.GetRequiredService<ResourceLoggerService>().GetLogger(cluster));
        if (cluster is { Executable: not null, IsPublished: false } && cluster.Users.Any(static user => user.Limits is not null))
            LogNoLimits(e.Services.GetRequiredService<ResourceLoggerService>().GetLogger(cluster));
        if (!cluster.IsPublished && cluster.Users.Any(static user => user.PreviousPassword is not null))
            LogNoOverlap(e.Services.GetRequiredService<ResourceLoggerService>().GetLogger(cluster));

        return Task.CompletedTask;
    }

    [LoggerMessage(LogLevel.Warning, ServiceUser.NotEnforced)]
    private static partial void LogNotEnforced(ILogger logger);

    [LoggerMessage(LogLevel.Warning, ServiceUser.NoOverlap)]
    private static partial void LogNoOverlap(ILogger logger);

    [LoggerMessage(LogLevel.Warning, "The users' limits have no effect with WithExecutable: only this project's server has them.")]
    private static partial void LogNoLimits(ILogger logger);
}
