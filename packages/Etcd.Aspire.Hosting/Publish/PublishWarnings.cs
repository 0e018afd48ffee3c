using Aspire.Hosting.Run;

#pragma warning disable ASPIREPIPELINES001, ASPIREPIPELINES004 // Pipelines are still experimental in Aspire.

using Aspire.Hosting.Pipelines;
using Aspire.Hosting.Publish.Chart;
using Aspire.Hosting.Users;
using Etcd.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting.Publish;

/// <summary>
/// Reports where a published cluster will differ from what the AppHost declares, in the log and in the pipeline's summary. The same step
/// writes the files for the chart.
/// </summary>
internal static partial class PublishWarnings
{
    private const string ManifestStep = "publish-manifest";
    private const string NoExecutable = "WithExecutable has no effect on published members.";

    public static void AddStep(IResourceBuilder<EtcdClusterResource> cluster)
    {
        string name = $"check-{cluster.Resource.Name}-settings";
        cluster
            .WithPipelineStepFactory(_ => new PipelineStep
            {
                Name = name,
                Action = context => ReportAsync(cluster, context),
                RequiredBySteps = [WellKnownPipelineSteps.Publish, WellKnownPipelineSteps.DeployPrereq],
            })
            // The manifest step's name is not public API, and RequiredBySteps throws on an unknown name.
            .WithPipelineConfiguration(context => context.Steps.FirstOrDefault(static s => s.Name == ManifestStep)?.DependsOn(name));
    }

    private static Task ReportAsync(IResourceBuilder<EtcdClusterResource> cluster, PipelineStepContext context)
    {
        EtcdClusterResource it = cluster.Resource;
        if (it.ChartOutput is { } chart)
            Write(chart, context);

        IEnumerable<string> ofImage = it.PublishedServer is null ? EtcdImage(it) : OwnServer(it).Concat(Rotation(cluster));
        foreach (string warning in it.ChartOutput is { } output ? Chart(output) : StorageWarnings.Of(cluster).Concat(ofImage).Concat(AnyImage(it)))
        {
            LogWarning(context.Logger, it.Name, warning);
            context.Summary.Add($"Warning for {it.Name}", warning);
        }

        return Task.CompletedTask;
    }

    private static void Write(ChartOutput chart, PipelineStepContext context)
    {
        // The manifest publisher also takes the name of its file.
        string path = context.Services.GetRequiredService<IPipelineOutputService>().GetOutputDirectory();
        string directory = Path.Combine(path.EndsWith(".json", StringComparison.Ordinal) ? Path.GetDirectoryName(path)! : path, chart.Cluster.Name);
        try
        {
            chart.WriteTo(directory);
        }
        catch
        {
            // Without its CLI, Aspire only logs a failed step, and a pipeline would go on to install the old files.
            Environment.ExitCode = 1;
            throw;
        }

        context.Summary.Add($"Helm values for {chart.Cluster.Name}", Path.Combine(directory, "values.yaml"));
    }

    private static IEnumerable<string> Chart(ChartOutput output)
    {
        EtcdClusterResource cluster = output.Cluster;
        foreach (string warning in output.Warnings.Concat(Access(cluster, isEnforced: true)))
            yield return warning;

        if (cluster.Users.Any(static user => user.PreviousPassword is not null))
            yield return "WithPreviousPassword has no effect on the chart: services sign in with their service accounts.";

        if (cluster.Executable is not null)
            yield return NoExecutable;

        foreach (string prerequisite in output.Prerequisites)
            yield return $"Before you install the chart, create {prerequisite}";
    }

    private static IEnumerable<string> EtcdImage(EtcdClusterResource cluster)
    {
        yield return "Members are published with etcd's official image. PublishAsEtcdServer() publishes this package's server instead, "
            + "on new volumes: move deployed data with a snapshot.";
        if (cluster.PasswordParameter is not null)
            yield return "WithPassword has no effect on etcd's image: it serves ANONYMOUS clients until you enable authentication with etcdctl.";

        if (cluster.Users.Count > 0)
            yield return "WithEtcdUser or WithEtcdService creates no users on etcd's image: add them and their roles with etcdctl.";

        if (cluster.Archive is not null)
            yield return "WithArchive has no effect on etcd's image: there will be no backup.";

        if (cluster.DataDirectory is not null)
            yield return "WithDataDirectory has no effect on published members: their data is in volumes.";

        if (cluster.PortBase is not null)
            yield return "WithClientPort has no effect on published members: each listens on port 2379.";

        if (cluster.HasBrowser)
            yield return "WithBrowser has no effect on a published application: the key browser runs only locally. See PublishWithBrowser.";
    }

    private static IEnumerable<string> OwnServer(EtcdClusterResource cluster)
    {
        if (cluster.PasswordParameter is null)
            yield return "Authentication is off: anyone who reaches a member can read and write all keys. Call WithPassword.";

        foreach (string warning in Access(cluster, isEnforced: cluster.PasswordParameter is not null))
            yield return warning;

        if (cluster is { HasTls: true, PublishedTls.Plaintext: not EtcdPlaintext.Refused })
            yield return "If the cluster is deployed with WithTls, this opens it to PLAINTEXT. Call PublishWithTls without an argument.";

        if (cluster is { PublishedBrowser: not null, HasTls: false, PublishedTls: null })
            yield return "The browser sends people's passwords and tokens to the members in plaintext. Call PublishWithTls.";
    }

    private static IEnumerable<string> Access(EtcdClusterResource cluster, bool isEnforced)
    {
        ServiceUser[] locking = [.. cluster.Users.Where(static user => user.Prefixes.Keys.Any(static p => p.StartsWith("locks/", StringComparison.Ordinal)))];
        string[] unlimited =
        [
            .. locking.Where(static user => user.Prefixes.TryGetValue("locks/", out EtcdPermissionType access) && access == EtcdPermissionType.ReadWrite)
                .Select(static user => user.UserName),
        ];
        if (isEnforced && locking.Length > 1 && unlimited.Length > 0)
            yield return $"Other services' locks can be revoked by {string.Join(", ", unlimited)}. Pass locks to WithEtcdService, such as [\"[service]/\"].";

        if (cluster.PublishedTls is { Plaintext: not EtcdPlaintext.Refused })
            yield return "Members still serve plaintext. Refuse it once 'etcdctl diagnose --security' lists no such clients.";
    }

    // A previous password is the only sign of a changed one: publishing does not see the deployed secrets.
    private static IEnumerable<string> Rotation(IResourceBuilder<EtcdClusterResource> cluster)
    {
        EtcdClusterResource it = cluster.Resource;
        if (it.PasswordParameter is not null && it.Users.Any(static user => user.PreviousPassword is not null)
            && it.Members.Any(m => PublishTarget.Of(cluster.ApplicationBuilder.CreateResourceBuilder(m)).IsKubernetes))
        {
            yield return "A changed secret restarts no pod. Restart one member after this deployment, so that the new password works, "
                + "and again after you remove WithPreviousPassword, or the old one stays valid.";
        }
    }

    private static IEnumerable<string> AnyImage(EtcdClusterResource cluster)
    {
        if (cluster is { PasswordParameter: null, Users.Count: > 0 })
            yield return ServiceUser.NotEnforced;

        if (cluster is { PasswordParameter: null } or { PublishedServer: null } && cluster.Users.Any(static user => user.PreviousPassword is not null))
            yield return ServiceUser.NoOverlap;

        if (cluster.Executable is not null)
            yield return NoExecutable;

        if (cluster.Seed is not null)
            yield return "WithSettings has no effect on a published cluster: run 'etcdctl config import' in your deployment pipeline.";

        foreach (SealedSettings settings in cluster.Sealed.Where(static settings => settings.Names.Count > 0))
        {
            yield return $"WithSealedSettings gives '{settings.Service}' its key, but stores nothing in a published cluster: "
                + $"seal {string.Join(", ", settings.Names)} with 'etcdctl config seal', and import that into '{settings.Prefix}'. "
                + "A published browser can seal only if you set ETCD_BROWSER_PUBLIC_KEY_NAME.";
        }
    }

    [LoggerMessage(LogLevel.Warning, "{Cluster}: {Warning}")]
    private static partial void LogWarning(ILogger logger, string cluster, string warning);
}
