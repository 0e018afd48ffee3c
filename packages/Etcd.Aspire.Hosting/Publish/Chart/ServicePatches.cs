using Aspire.Hosting.Users;

namespace Aspire.Hosting.Publish.Chart;

/// <summary>Writes what the services' pods need: the service accounts, a Kustomize component for each Deployment, and one of all that.</summary>
internal static class ServicePatches
{
    private const string ComponentHead = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component";
    private const string SealingKey = "sealing.key";
    private const string PrivateKeyVariable = "Aspire__Etcd__Configuration__PrivateKey";

    // These choose the layers that a service reads, so its grants are right only with them.
    private static readonly string[] s_layerVariables = ["ASPNETCORE_ENVIRONMENT", "DOTNET_ENVIRONMENT", "Aspire__Etcd__Configuration__ServiceName"];

    public static async Task AddAsync(ChartOutput output, IDistributedApplicationBuilder builder)
    {
        EtcdClusterResource cluster = output.Cluster;
        ILookup<IResource, (ServiceUser User, string Name)> connections = (
            from any in builder.Resources.OfType<EtcdClusterResource>()
            where any.Chart is not null
            from user in any.Users
            from connection in user.Connections
            select (connection.Service, user, connection.Name)).ToLookup(static c => c.Service, static c => (c.user, c.Name));
        IResource[] services =
            [.. cluster.Users.SelectMany(static user => user.Connections)
                .Select(static c => c.Service).Distinct().OrderBy(NameOf, StringComparer.Ordinal)];
        if (cluster.Sealed.Find(settings => !services.Any(service => service.Name == settings.Service)) is { } unconnected)
            throw output.Refusal($"'{unconnected.Service}' has sealed settings, but no user. Call WithEtcdService.");

        ServiceAccount[] accounts =
            [.. cluster.Users.OrderBy(static user => user.UserName, StringComparer.Ordinal).Select(user => ServiceAccount.Of(user, output))];
        if (accounts.CountBy(static account => $"{account.Namespace}/{account.Name}").FirstOrDefault(static a => a.Value > 1).Key is { } shared)
            throw output.Refusal($"The service account {shared} would sign in as several users. Give each its own, or its services one user.");
        if (services.CountBy(service => DeploymentOf(service, builder)).FirstOrDefault(static d => d.Value > 1).Key is { } twice)
            throw output.Refusal($"Several services have the Deployment '{twice}'. Give each its own in WithEtcdDeployment.");

        foreach (IResource service in services)
        {
            if (connections[service].Select(static c => c.User).Distinct().ToArray() is not [var user])
            {
                throw output.Refusal(
                    $"'{service.Name}' has several users, but its pod has one service account and one token. Give it one user in one chart.");
            }

            Dictionary<string, object> declared = await DeclaredVariables.OfAsync(service, builder.ExecutionContext);
            await WarnOfOmittedAsync(output, service, declared, builder.ExecutionContext);
            var workload = new Workload(
                DeploymentOf(service, builder), ServiceDeployment.Of(service)?.Container ?? NameOf(service), ServiceAccount.Of(user, output));
            object patch = Patch(output, service, workload, user, [.. connections[service].Select(static c => c.Name).Distinct()], declared);
            output.Add($"{FolderOf(service)}/patch.yaml", ChartOutput.ToYaml(patch));
            output.Add($"{FolderOf(service)}/kustomization.yaml", Component(workload));
        }

        output.Add("accounts.yaml", string.Join("---\n", accounts.Where(static account => !account.Exists).Select(static account =>
            ChartOutput.ToYaml(new { ApiVersion = "v1", Kind = "ServiceAccount", Metadata = new { account.Name, account.Namespace } }))));
        output.Add("kustomization.yaml", $"{ComponentHead}\n"
            + ChartOutput.ToYaml(new { Resources = (string[])["accounts.yaml"], Components = services.Select(FolderOf) }));
    }

    // Kustomize ignores a patch without a match, and adds a container that it does not find. With a target, a patch applies whether or not
    // the Deployment's file names a namespace.
    private static string Component(Workload workload)
    {
        string target = $"kind: Deployment, name: \"{workload.Name}\"", account = $"\"{workload.Account.Name}\"";
        string operations = workload.Account.Exists
            ? Operation("test", "serviceAccountName", account)
            : $"{Operation("test", "serviceAccountName")}, {Operation("test", "serviceAccount")}, {Operation("add", "serviceAccountName", account)}";
        string image = $"spec.template.spec.containers.[name={workload.Container}].image";
        return $$"""
            # Kustomize fails unless it finds this Deployment, service account and container. Name yours with WithEtcdDeployment in the AppHost.
            # If the account is the one in accounts.yaml, delete serviceAccountName from the Deployment instead.
            {{ComponentHead}}
            patches:
              - target: {{{target}}}
                patch: '[{{operations}}]'
              - target: {{{target}}}
                path: patch.yaml
            replacements:
              - source: {{{target}}, fieldPath: "{{image}}"}
                targets:
                  - select: {{{target}}}
                    fieldPaths: ["{{image}}"]

            """.ReplaceLineEndings("\n");

        static string Operation(string op, string field, string value = "null") =>
            $$"""{"op": "{{op}}", "path": "/spec/template/spec/{{field}}", "value": {{value}}}""";
    }

    // Only plain text is known when the grants are computed.
    private static async Task WarnOfOmittedAsync(
        ChartOutput output, IResource service, Dictionary<string, object> declared, DistributedApplicationExecutionContext execution)
    {
        foreach ((string name, object value) in await DeclaredVariables.AllOfAsync(service, execution))
        {
            bool configuresSdk = name.StartsWith("Aspire__Etcd__", StringComparison.OrdinalIgnoreCase) && name != PrivateKeyVariable;
            if (s_layerVariables.Contains(name) && !value.Equals(declared.GetValueOrDefault(name)))
            {
                output.Warnings.Add(
                    $"The patch and the grants of '{service.Name}' ignore its {name}. Set that as plain text, with WithEnvironment(name, text).");
            }
            else if (configuresSdk && !s_layerVariables.Contains(name))
            {
                output.Warnings.Add($"The patch of '{service.Name}' lacks its {name}. Set that in its Deployment.");
            }
        }
    }

    private static string NameOf(IResource service) => service.Name.ToLowerInvariant();

    private static string FolderOf(IResource service) => $"services/{NameOf(service)}";

    private static string DeploymentOf(IResource service, IDistributedApplicationBuilder builder) =>
        ServiceDeployment.Of(service)?.Name ?? (PublishTarget.Of(service, builder).IsKubernetes ? $"{NameOf(service)}-deployment" : NameOf(service));

    private static object Patch(
        ChartOutput output, IResource service, Workload workload, ServiceUser user, string[] connections, Dictionary<string, object> declared)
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
        List<object> files = [new { ServiceAccountToken = new { release.Audience, Path = "token" } }];
        if (!output.Cluster.IsPublishedWithoutTls)
            files.Add(FileOf(secret, "ca.crt"));

        if (output.Cluster.Sealed.Exists(settings => settings.Service == service.Name))
        {
            string sealing = $"{release.Name}-{NameOf(service)}-sealing";
            output.Prerequisites.Add(
                $"the Secret {workload.Account.Namespace}/{sealing}, with the private key of '{service.Name}' in the key {SealingKey}.");
            files.Add(FileOf(sealing, SealingKey));
            variables.Add(new { Name = "Aspire__Etcd__Configuration__PrivateKeyFile", Value = $"{ChartRelease.MountPath}/{SealingKey}" });
        }

        // Aspire 17's AddDotnetProject makes no ProjectResource.
        if (!service.HasAnnotationOfType<IProjectMetadata>())
        {
            output.Warnings.Add($"'{service.Name}' gets a token instead of a password. Unless it uses Etcd.Client, it must read the file in "
                + $"{connections[0].Replace('-', '_').ToUpperInvariant()}_TOKENFILE before each sign-in.");
        }

        var mount = new { Name = "etcd", ChartRelease.MountPath, ReadOnly = true };
        var pod = new
        {
            Containers = new[] { new { Name = workload.Container, Env = variables, VolumeMounts = new[] { mount } } },
            Volumes = new[] { new { mount.Name, Projected = new { Sources = files } } },
        };
        return new { ApiVersion = "apps/v1", Kind = "Deployment", Metadata = new { workload.Name }, Spec = new { Template = new { Spec = pod } } };

        object FromSecret(string name, string key) => new { name, ValueFrom = new { SecretKeyRef = new { Name = secret, key } } };

        static object FileOf(string name, string key) => new { Secret = new { name, Items = new[] { new { key, Path = key } } } };
    }

    private sealed record Workload(string Name, string Container, ServiceAccount Account);
}
