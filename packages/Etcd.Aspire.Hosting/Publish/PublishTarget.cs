namespace Aspire.Hosting.Publish;

/// <summary>
/// The compute environment to which a member is published. This package references no publisher, so it recognizes their types by name
/// (Aspire 13.6). Storage in an unrecognized environment counts as not persistent.
/// </summary>
internal sealed class PublishTarget(IResourceBuilder<EtcdMemberResource> member, IComputeEnvironmentResource? environment)
{
    public EtcdMemberResource Member => member.Resource;

    /// <summary>Also true for environments that wrap the Kubernetes publisher, such as that for AKS.</summary>
    public bool IsKubernetes => Is(environment, "KubernetesEnvironmentResource");

    public bool IsContainerApps => Is(environment, "AzureContainerAppEnvironmentResource");

    /// <summary>The Kubernetes publisher sets it only for a pod with a bound volume.</summary>
    public bool SetsFsGroup => Bindings.Any();

    private IEnumerable<IResourceAnnotation> Bindings => Member.Annotations.Where(static a => Is(a, "KubernetesPersistentVolumeBindingAnnotation"));

    private bool ClaimsAllVolumes => environment?.GetType().GetProperty("DefaultStorageType")?.GetValue(environment) is string type
        && type.Equals("pvc", StringComparison.OrdinalIgnoreCase);

    public static PublishTarget Of(IResourceBuilder<EtcdMemberResource> member) => new(
        member,
        member.Resource.GetComputeEnvironment() ?? member.ApplicationBuilder.Resources.OfType<IComputeEnvironmentResource>().FirstOrDefault());

    /// <summary>Whether the member's volume of this name is known to outlive its container.</summary>
    public bool Persists(string volume) =>
        IsKubernetes ? ClaimsAllVolumes || IsBound(volume) : Is(environment, "DockerComposeEnvironmentResource");

    /// <summary>Whether WithPersistentVolume backs the member's volume of this name.</summary>
    public bool IsBound(string volume) =>
        Bindings.Any(binding => binding.GetType().GetProperty("Volume")?.GetValue(binding) is IResource bound && bound.Name == volume);

    private static bool Is(object? value, string type) => value is not null && value.GetType().Name.EndsWith(type, StringComparison.Ordinal);
}
