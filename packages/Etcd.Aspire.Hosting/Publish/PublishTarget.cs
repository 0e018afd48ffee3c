namespace Aspire.Hosting.Publish;

/// <summary>
/// The compute environment to which a member is published. This package references no publisher, so it recognizes their types by name
/// (Aspire 13.6). Storage in an unrecognized environment counts as not persistent.
/// </summary>
internal sealed class PublishTarget(IResourceBuilder<EtcdMemberResource> member, IComputeEnvironmentResource? environment)
{
    /// <summary>Also true for environments that wrap the Kubernetes publisher, such as that for AKS.</summary>
    public bool IsKubernetes => Is(environment, "KubernetesEnvironmentResource");

    private bool ClaimsAllVolumes => environment?.GetType().GetProperty("DefaultStorageType")?.GetValue(environment) is string type
        && type.Equals("pvc", StringComparison.OrdinalIgnoreCase);

    public static PublishTarget Of(IResourceBuilder<EtcdMemberResource> member) => new(
        member,
        member.Resource.GetComputeEnvironment() ?? member.ApplicationBuilder.Resources.OfType<IComputeEnvironmentResource>().FirstOrDefault());

    /// <summary>Whether the member's volume of this name is known to outlive its container.</summary>
    public bool Persists(string volume) =>
        IsKubernetes ? ClaimsAllVolumes || IsBound(volume) : Is(environment, "DockerComposeEnvironmentResource");

    private bool IsBound(string volume) =>
        member.Resource.Annotations.Any(static a => Is(a, "KubernetesPersistentVolumeBindingAnnotation"))
        && member.ApplicationBuilder.Resources.Any(r => r.Name == volume && Is(r, "KubernetesPersistentVolumeResource"));

    private static bool Is(object? value, string type) => value is not null && value.GetType().Name.EndsWith(type, StringComparison.Ordinal);
}
