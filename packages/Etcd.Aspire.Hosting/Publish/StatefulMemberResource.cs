namespace Aspire.Hosting.Publish;

/// <summary>
/// A published member. Aspire's Kubernetes publisher makes a StatefulSet of a resource with a connection string (KubernetesResource.cs).
/// Otherwise it makes a Deployment, whose rolling update would run the same member twice.
/// </summary>
internal sealed class StatefulMemberResource(string name, string command, string workingDirectory, EtcdClusterResource cluster)
    : EtcdMemberResource(name, command, workingDirectory, cluster), IResourceWithConnectionString
{
    public ReferenceExpression ConnectionStringExpression => ReferenceExpression.Create($"{Client}");
}
