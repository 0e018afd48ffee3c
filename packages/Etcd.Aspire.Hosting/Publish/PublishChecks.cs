using Aspire.Hosting.Run;

namespace Aspire.Hosting.Publish;

/// <summary>
/// What is known to lose data or to open access is refused. A warning is for what publishing cannot verify, or the AppHost has asked for.
/// Publishing does not see the deployment, so a default that could cut one off applies only if no earlier release can have deployed it.
/// </summary>
internal static class PublishChecks
{
    public const string MoveData = "stop its clients, run 'etcdctl snapshot save', deploy, and run 'etcdctl restore' before you start them again.";

    public static bool HasDefaultTls(EtcdClusterResource cluster) => cluster is { HasTls: false, PublishedTls: null, IsPublishedWithoutTls: false };

    public static IEnumerable<string> Refusals(IResourceBuilder<EtcdClusterResource> cluster)
    {
        EtcdClusterResource it = cluster.Resource;
        if (it is { Chart: null, PublishedServer: null })
        {
            return it.Members.All(static member => member.IsExcludedFromPublish()) ? [] :
            [
                "Call PublishAsEtcdChart for Kubernetes, or PublishAsEtcdServer for containers. If you have deployed without either, you run "
                + $"etcd's image, and the new members will be EMPTY. To move its data, {MoveData}",
            ];
        }

        return it.Chart is null ? OfAny(it).Concat(OfContainers(it, cluster.ApplicationBuilder)).Concat(StorageChecks.Refusals(cluster)) : OfAny(it);
    }

    public static async IAsyncEnumerable<string> WarningsAsync(IResourceBuilder<EtcdClusterResource> cluster)
    {
        EtcdClusterResource it = cluster.Resource;
        if (it is { Chart: null, PublishedServer: null })
            yield break;

        foreach (string warning in it.ChartOutput?.Warnings ?? StorageChecks.Warnings(cluster).Concat(ContainerWarnings(cluster)))
            yield return warning;

        if (it is { Chart: null, Archive.IsS3: true }
            && MissingForS3((await DeclaredVariables.AllOfAsync(it.Members[0], cluster.ApplicationBuilder.ExecutionContext)).Keys) is [_, ..] missing)
        {
            yield return $"WithArchive needs {string.Join(" and ", missing)}, unless the platform supplies that. Pass it with ConfigureMembers.";
        }

        if (it.PublishedTls is { Plaintext: not EtcdPlaintext.Refused })
            yield return "Members still serve plaintext. Refuse it once 'etcdctl diagnose --security' lists no such clients.";
        if (it.IsPublishedWithoutTls)
            yield return "With PublishWithoutTls, anyone on the network can read passwords, tokens and values.";
        if (it.Executable is not null)
            yield return "WithExecutable has no effect on published members.";
    }

    /// <summary>The variables of an S3 client that the members lack.</summary>
    public static string[] MissingForS3(IEnumerable<string> variables) =>
        [.. ((string[])["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_REGION"]).Except(variables)];

    private static IEnumerable<string> OfAny(EtcdClusterResource cluster)
    {
        if (cluster is { Archive: null, IsPublishedWithoutArchive: false })
            yield return "There would be no backup. Call WithArchive(\"s3://bucket/prefix\"), or PublishWithoutArchive() to go without.";
        if (cluster is { IsPublishedWithoutTls: true, PublishedTls: not null })
            yield return "Call either PublishWithTls or PublishWithoutTls.";
        if (cluster.PublishedSignOn?.FindProblem(cluster) is { } problem)
            yield return problem;
    }

    private static IEnumerable<string> OfContainers(EtcdClusterResource cluster, IDistributedApplicationBuilder builder)
    {
        if (cluster.PasswordParameter is null)
        {
            yield return "Anyone who reaches a member could read and write all keys. Call WithPassword. A deployed cluster keeps its data, "
                + "and this AppHost's services get credentials; other clients then need a user too.";
        }

        bool lacksCa =
            RequiredSecret.Find(builder, $"{cluster.Name}-issuing-ca") is null || RequiredSecret.Find(builder, $"{cluster.Name}-ca-data") is null;
        if (HasDefaultTls(cluster) && lacksCa)
        {
            string parameter = $"Parameters__{cluster.Name.Replace('-', '_')}";
            yield return $"Members serve TLS, and need a CA. For a new cluster, set {parameter}_issuing_ca and {parameter}_ca_data to the two "
                + "values of 'etcdctl make-ca', or call PublishWithTls() to supply them later. If it is deployed without TLS, "
                + "PublishWithoutTls() keeps that. To move it, deploy with PublishWithTls(EtcdPlaintext.Preferred), then Allowed, then Refused.";
        }

        string? invalidCa = cluster.PublishedTls is not null || HasDefaultTls(cluster) ? PublishedTls.FindProblem(builder, cluster.Name) : null;
        if (invalidCa is not null)
            yield return invalidCa;

        bool mayBeDeployed = !HasDefaultTls(cluster) || (invalidCa is null && PublishedTls.MayHaveEarlierCa(builder, cluster.Name));
        if (mayBeDeployed && cluster.Services.Find(static s => s.Locks is null && !s.Resource.IsExcludedFromPublish()) is { } service)
        {
            yield return $"Pass locks to each WithEtcdService, as for '{service.Resource.Name}', because publishing cannot see which ones a "
                + "deployed service uses: [\"[service]/\"] for its own, or [\"\"] for all, as earlier releases granted.";
        }

        if (cluster is { HasTls: true } and ({ IsPublishedWithoutTls: true } or { PublishedTls.Plaintext: not EtcdPlaintext.Refused }))
        {
            yield return "This would open a cluster that is deployed with WithTls to plaintext. Call PublishWithTls without an argument. "
                + "If WithTls is only for local runs, call it only if builder.ExecutionContext.IsRunMode.";
        }

        if (cluster.PublishedBrowser?.FindProblem(builder) is { } problem)
            yield return problem;
    }

    private static IEnumerable<string> ContainerWarnings(IResourceBuilder<EtcdClusterResource> cluster)
    {
        // A previous password is the only sign of a changed one: publishing does not see the deployed secrets.
        EtcdClusterResource it = cluster.Resource;
        if (it.Users.Any(static user => user.PreviousPassword is not null) && PublishTarget.AllOf(cluster).Any(static t => t.IsKubernetes))
        {
            yield return "A changed secret restarts no pod. Restart one member after this deployment, so that the new password works, "
                + "and again after you remove WithPreviousPassword, or the old one stays valid.";
        }

        if (it.Seed is not null)
            yield return "WithSettings has no effect on a published cluster: run 'etcdctl config seed' in your deployment pipeline.";

        foreach (SealedSettings settings in it.Sealed.Where(static settings => settings.Names.Count > 0))
        {
            yield return $"WithSealedSettings gives '{settings.Service}' its key, but stores nothing in a published cluster: "
                + $"seal {string.Join(", ", settings.Names)} with 'etcdctl config seal', and import that into '{settings.Prefix}'. "
                + "A published browser can seal only if you set ETCD_BROWSER_PUBLIC_KEY_NAME.";
        }
    }
}
