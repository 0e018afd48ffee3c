namespace Aspire.Hosting.Users;

/// <summary>A call of <c>WithEtcdService</c>.</summary>
/// <param name="Resource">The service.</param>
/// <param name="User">Its user, which other services may share.</param>
/// <param name="Keys">Its keys.</param>
/// <param name="Locks">Prefixes of the names of its locks; null if the AppHost leaves them to the default.</param>
internal sealed record DeclaredService(IResource Resource, ServiceUser User, ServicePrefixes Keys, string[]? Locks)
{
    /// <summary>The environments whose shared layers it reads. Empty until <see cref="GrantEnvironmentsAsync"/>.</summary>
    public string[] SharedEnvironments { get; private set; } = [];

    /// <summary>The environments for which it also reads a layer of its own. Empty until <see cref="GrantEnvironmentsAsync"/>.</summary>
    public string[] OwnEnvironments { get; private set; } = [];

    public IEnumerable<string> EnvironmentLayers =>
        SharedEnvironments.Concat(OwnEnvironments.Select(name => $"{Keys.SettingsName}@{name}")).SelectMany(Keys.Layer);

    /// <summary>Call it at the start, because calls after <c>WithEtcdService</c> may still set the service's environment.</summary>
    public async Task GrantEnvironmentsAsync(IDistributedApplicationBuilder builder, string? hostEnvironment)
    {
        (SharedEnvironments, OwnEnvironments) = await ServiceHost.EnvironmentsOfAsync(Resource, builder, hostEnvironment);
        User.Allow(EnvironmentLayers, readWrite: []);
    }
}
