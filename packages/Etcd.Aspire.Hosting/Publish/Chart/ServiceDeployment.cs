using Aspire.Hosting.Users;

namespace Aspire.Hosting.Publish.Chart;

/// <summary>The arguments of <see cref="EtcdPublishBuilderExtensions.WithEtcdDeployment"/>; null for the defaults.</summary>
internal sealed record ServiceDeployment(string? Name, string? Container, string? Account, string? Namespace) : IResourceAnnotation
{
    public static ServiceDeployment? Of(IResource service) => service.Annotations.OfType<ServiceDeployment>().LastOrDefault();
}

/// <summary>The account with which a user signs in. Unless it exists already, publishing creates it.</summary>
internal sealed record ServiceAccount(string Namespace, string Name, bool Exists)
{
    public static ServiceAccount Of(ServiceUser user, ChartOutput output)
    {
        IEnumerable<ServiceAccount> accounts =
            from connection in user.Connections
            let given = ServiceDeployment.Of(connection.Service)
            select new ServiceAccount(
                given?.Namespace ?? output.Release.ServiceNamespace, given?.Account ?? user.UserName, given?.Account is not null);
        return accounts.Distinct().ToArray() is [var only] ? only
            : throw output.Refusal($"The services of the user '{user.UserName}' need the same account and namespace in WithEtcdDeployment.");
    }
}
