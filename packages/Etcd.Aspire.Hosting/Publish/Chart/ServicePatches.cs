using Aspire.Hosting.Users;

namespace Aspire.Hosting.Publish.Chart;

/// <summary>Writes what the services' pods need: a patch for each Deployment, the service accounts, and a Kustomize component of all that.</summary>
internal static class ServicePatches
{
    private const string SealingKey = "sealing.key";
    private const string PrivateKeyVariable = "Aspire__Etcd__Configuration__PrivateKey";

    // These choose the layers that a service reads, so its grants are right only with them.
    private static readonly string[] s_layerVariables = ["ASPNETCORE_ENVIRONMENT", "DOTNET_ENVIRONMENT", "Aspire__Etcd__Configuration__ServiceName"];

    public static async Task AddAsync(ChartOutput output, IDistributedApplicationBuilder builder)
    {
        (EtcdClusterResource cluster, ChartRelease release) = (output.Cluster, output.Release);
        ILookup<IResource, (ServiceUser User, string Name)> connections = (
            from any in builder.Resources.OfType<EtcdClusterResource>()
            where any.Chart is not null
            from user in any.Users
            from connection in user.Connections
            select (connection.Service, user, connection.Name)).ToLookup(static c => c.Service, static c => (c.user, c.Name));
        IResource[] services =
            [.. cluster.Users.SelectMany(static user => user.Connections).Select(static c => c.Service).Distinct().OrderBy(NameOf, StringComparer.Ordinal)];
        if (cluster.Sealed.Find(settings => !services.Any(service => service.Name == settings.Service)) is { } unconnected)
            throw output.Refusal($"'{unconnected.Service}' has sealed settings, but no user. Call WithEtcdService.");

        foreach (IResource service in services)
        {
            if (connections[service].Select(static c => c.User).Distinct().ToArray() is not [var user])
                throw output.Refusal($"'{service.Name}' has several users, but its pod has one service account and one token. Give it one user in one chart.");

            Dictionary<string, object> declared = await DeclaredVariables.OfAsync(service, builder.ExecutionContext);
            await WarnOfOmittedAsync(output, service, declared, builder.ExecutionContext);
            object patch = Patch(output, service, user, [.. connections[service].Select(static c => c.Name).Distinct()], declared);
            output.Add(PathOf(service), ChartOutput.ToYaml(patch));
        }

        IEnumerable<object> accounts = cluster.Users.Select(static user => user.UserName).Order(StringComparer.Ordinal)
            .Select(name => new { ApiVersion = "v1", Kind = "ServiceAccount", Metadata = new { Name = name, Namespace = release.ServiceNamespace } });
        output.Add("accounts.yaml", string.Join("---\n", accounts.Select(ChartOutput.ToYaml)));
        output.Add("kustomization.yaml", ChartOutput.ToYaml(new
        {
            ApiVersion = "kustomize.config.k8s.io/v1alpha1",
            Kind = "Component",
            Resources = (string[])["accounts.yaml"],
            // With a target, the patch applies whether or not the Deployment's file names a namespace.
            Patches = services.Select(static service => new { Path = PathOf(service), Target = new { Kind = "Deployment", Name = NameOf(service) } }),
        }));
    }

    // Only plain text is known when the grants are computed.
    private static async Task WarnOfOmittedAsync(
        ChartOutput output, IResource service, Dictionary<string, object> declared, DistributedApplicationExecutionContext execution)
    {
        var context = new EnvironmentCallbackContext(execution, service);
        foreach (EnvironmentCallbackAnnotation variable in service.Annotations.OfType<EnvironmentCallbackAnnotation>().ToArray())
            await variable.Callback(context);

        foreach ((string name, object value) in context.EnvironmentVariables)
        {
            if (s_layerVariables.Contains(name) && !value.Equals(declared.GetValueOrDefault(name)))
                output.Warnings.Add($"The patch and the grants of '{service.Name}' ignore its {name}. Set that as plain text, with WithEnvironment(name, text).");
            else if (name.StartsWith("Aspire__Etcd__", StringComparison.OrdinalIgnoreCase) && name != PrivateKeyVariable && !s_layerVariables.Contains(name))
                output.Warnings.Add($"The patch of '{service.Name}' lacks its {name}. Set that in its Deployment.");
        }
    }

    private static string NameOf(IResource service) => service.Name.ToLowerInvariant();

    private static string PathOf(IResource service) => $"services/{NameOf(service)}.yaml";

    private static object Patch(ChartOutput output, IResource service, ServiceUser user, string[] connections, Dictionary<string, object> declared)
    {
        ChartRelease release = output.Release;
        string secret = $"{release.Name}-user-{user.UserName}";
        List<object> variables = [];
        foreach (string connection in connections)
        {
            variables.Add(FromSecret($"ConnectionStrings__{connection}", "connectionString"));
            foreach ((string property, string value) in release.ConnectionProperties(output.Cluster, user.UserName))
            {
                string name = $"{connection.Replace('-', '_')}_{property}".ToUpperInvariant();
                variables.Add(property == "Endpoints" ? FromSecret(name, "endpoints") : new { name, value });
            }
        }

        variables.AddRange(s_layerVariables.Where(name => declared.GetValueOrDefault(name) is string)
            .Select(name => new { name, Value = ChartOutput.Literal((string)declared[name]) }));
        List<object> files = [new { ServiceAccountToken = new { release.Audience, Path = "token" } }, FileOf(secret, "ca.crt")];
        if (output.Cluster.Sealed.Exists(settings => settings.Service == service.Name))
        {
            string sealing = $"{release.Name}-{NameOf(service)}-sealing";
            output.Prerequisites.Add($"the Secret {release.ServiceNamespace}/{sealing}, with the private key of '{service.Name}' in the key {SealingKey}.");
            files.Add(FileOf(sealing, SealingKey));
            variables.Add(new { Name = "Aspire__Etcd__Configuration__PrivateKeyFile", Value = $"{ChartRelease.MountPath}/{SealingKey}" });
        }

        if (service is not ProjectResource)
        {
            output.Warnings.Add($"'{service.Name}' gets a token instead of a password. Unless it uses Etcd.Client, it must read the file in "
                + $"{connections[0].Replace('-', '_').ToUpperInvariant()}_TOKENFILE before each sign-in.");
        }

        var mount = new { Name = "etcd", ChartRelease.MountPath, ReadOnly = true };
        var pod = new
        {
            ServiceAccountName = user.UserName,
            Containers = new[] { new { Name = NameOf(service), Env = variables, VolumeMounts = new[] { mount } } },
            Volumes = new[] { new { mount.Name, Projected = new { Sources = files } } },
        };
        return new { ApiVersion = "apps/v1", Kind = "Deployment", Metadata = new { Name = NameOf(service) }, Spec = new { Template = new { Spec = pod } } };

        object FromSecret(string name, string key) => new { name, ValueFrom = new { SecretKeyRef = new { Name = secret, key } } };

        static object FileOf(string name, string key) => new { Secret = new { name, Items = new[] { new { key, Path = key } } } };
    }
}
