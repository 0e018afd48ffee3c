namespace Aspire.Hosting.Publish;

/// <summary>
/// The compute environment to which a member or a service is published. This package references no publisher, so it recognizes their types by name
/// (Aspire 13.6).
/// </summary>
internal sealed class PublishTarget(IResource resource, IComputeEnvironmentResource? environment)
{
    public IResource Resource => resource;

    /// <summary>Also true for environments that wrap the Kubernetes publisher, such as that for AKS.</summary>
    public bool IsKubernetes => Is(environment, "KubernetesEnvironmentResource");

    public bool IsCompose => Is(environment, "DockerComposeEnvironmentResource");

    public bool IsContainerApps => Is(environment, "AzureContainerAppEnvironmentResource");

    /// <summary>The Kubernetes publisher sets it only for a pod with a bound volume.</summary>
    public bool SetsFsGroup => Bindings.Any();

    private IEnumerable<IResourceAnnotation> Bindings => resource.Annotations.Where(static a => Is(a, "KubernetesPersistentVolumeBindingAnnotation"));

    private bool ClaimsAllVolumes => environment?.GetType().GetProperty("DefaultStorageType")?.GetValue(environment) is string type
        && type.Equals("pvc", StringComparison.OrdinalIgnoreCase);

    public static PublishTarget Of(IResource resource, IDistributedApplicationBuilder builder) =>
        new(resource, resource.GetComputeEnvironment() ?? builder.Resources.OfType<IComputeEnvironmentResource>().FirstOrDefault());

    public static PublishTarget[] AllOf(IResourceBuilder<EtcdClusterResource> cluster) =>
        [.. cluster.Resource.Members.Select(member => Of(member, cluster.ApplicationBuilder))];

    /// <summary>Whether the member's volume of this name outlives its pod.</summary>
    public bool IsClaimed(string volume) => ClaimsAllVolumes || IsBound(volume);

    /// <summary>Whether WithPersistentVolume backs the member's volume of this name.</summary>
    public bool IsBound(string volume) =>
        Bindings.Any(binding => binding.GetType().GetProperty("Volume")?.GetValue(binding) is IResource bound && bound.Name == volume);

    private static bool Is(object? value, string type) => value is not null && value.GetType().Name.EndsWith(type, StringComparison.Ordinal);
}
