using Aspire.Hosting.Users;

namespace Aspire.Hosting;

/// <summary>Connects services to an etcd cluster with the permissions that the Etcd packages need.</summary>
public static class EtcdServiceBuilderExtensions
{
    /// <summary>
    /// References a cluster as the service's own user, which can read its settings layers, report its status, register itself, find other
    /// services, take locks, and run elections, schedules and partitions. Use it in place of <c>WithReference</c>, which connects as root.
    /// </summary>
    /// <remarks>
    /// The service must read its settings with <c>UseLayers</c>, name its locks <c>[service]/...</c>, and its elections
    /// <c>elections/[service]/...</c>. The user is created as by
    /// <c>WithEtcdUser</c>, so the cluster needs a password.
    /// </remarks>
    /// <typeparam name="T">The service's resource type.</typeparam>
    /// <param name="service">The service.</param>
    /// <param name="cluster">The cluster.</param>
    /// <param name="name">
    /// One name for the settings layer and the status reports and, in lowercase, for the user and the registration: letters, digits and hyphens.
    /// It is passed to the service as <c>ServiceName</c>. With null (the default), a project keeps its application name for settings and status,
    /// and all else is named after the resource.
    /// </param>
    /// <param name="read">Further prefixes that the service may read and watch.</param>
    /// <param name="readWrite">Further prefixes that it may also write.</param>
    /// <param name="locks">
    /// Prefixes of the names of the locks, semaphores, elections, schedules and partitions that it may use; null (the default) for its own,
    /// <c>["[service]/"]</c>. <c>[service]</c> stands for the name of its settings layer, as it does in the names of its locks and hosted work.
    /// <c>[]</c> allows none. <c>[""]</c> allows all, so the service can then release the locks of others.
    /// </param>
    /// <param name="settingsPrefix">The prefix above the settings layers, <c>config/</c> by default.</param>
    /// <param name="connectionName">The name of the connection string; null (the default) for the cluster's name.</param>
    /// <param name="limits">What the user may do through each member; null (the default) for no limits. Only this project's server has them.</param>
    /// <returns>The service, for chaining.</returns>
    /// <exception cref="ArgumentException">
    /// A prefix outside <paramref name="locks"/> is empty or has <c>[service]</c>, the name is invalid or "root", or the limits are invalid.
    /// </exception>
    /// <example>
    /// <code>
    /// var etcd = builder.AddEtcd("etcd", password: builder.AddParameter("etcd-password", secret: true));
    /// builder.AddProject&lt;Projects.Orders&gt;("orders").WithEtcdService(etcd, readWrite: ["orders/"]).WaitFor(etcd);
    /// </code>
    /// </example>
    public static IResourceBuilder<T> WithEtcdService<T>(
        this IResourceBuilder<T> service,
        IResourceBuilder<EtcdClusterResource> cluster,
        string? name = null,
        string[]? read = null,
        string[]? readWrite = null,
        string[]? locks = null,
        string settingsPrefix = "config/",
        string? connectionName = null,
        EtcdUserLimits? limits = null)
        where T : IResourceWithEnvironment
    {
        ArgumentNullException.ThrowIfNull(service);
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentException.ThrowIfNullOrEmpty(settingsPrefix);
        if (locks?.Any(static prefix => prefix is null) == true)
            throw new ArgumentException("No prefix may be null.", nameof(locks));
        string[] literal = [settingsPrefix, .. read ?? [], .. readWrite ?? []];
        if (literal.FirstOrDefault(static prefix => prefix?.Contains("[service]", StringComparison.OrdinalIgnoreCase) == true) is { } shared)
            throw new ArgumentException($"Only locks expands [service], so all services would share '{shared}'. Write the service's name instead.");

        string userName = ServiceUser.NameFrom(name ?? service.Resource.Name, nameof(name));
        string? applicationName = name is null ? ServiceHost.ApplicationNameOf(service.Resource) : null;
        var keys = new ServicePrefixes(applicationName ?? name ?? service.Resource.Name, userName, settingsPrefix);
        service.WithEtcdUser(
            cluster, [.. keys.Read, .. read ?? []], [.. keys.ReadWrite(locks), .. readWrite ?? []], userName, connectionName, limits);
        if (applicationName is null)
            service.WithEnvironment("Aspire__Etcd__Configuration__ServiceName", keys.SettingsName);

        cluster.Resource.Services.Add(new DeclaredService(service.Resource, cluster.Resource.Users.Single(u => u.UserName == userName), keys, locks));
        return service;
    }
}
