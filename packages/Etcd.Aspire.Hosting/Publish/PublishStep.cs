#pragma warning disable ASPIREPIPELINES001, ASPIREPIPELINES004 // Pipelines are still experimental in Aspire.

using Aspire.Hosting.Pipelines;
using Aspire.Hosting.Publish.Chart;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting.Publish;

/// <summary>Publishes a cluster: refuses or completes it before any publisher runs, and then writes the chart's files and the warnings.</summary>
internal static partial class PublishStep
{
    private const string ManifestStep = "publish-manifest";

    public static void Add(IResourceBuilder<EtcdClusterResource> cluster)
    {
        AppDomain.CurrentDomain.UnhandledException -= ExitWithRefusal;
        AppDomain.CurrentDomain.UnhandledException += ExitWithRefusal;
        string name = $"check-{cluster.Resource.Name}-settings";
        cluster
            .WithPipelineStepFactory(_ => new PipelineStep
            {
                Name = name,
                Action = context => RunAsync(cluster, context),
                RequiredBySteps = [WellKnownPipelineSteps.Publish, WellKnownPipelineSteps.DeployPrereq],
            })
            // The manifest step's name is not public API, and RequiredBySteps throws on an unknown name.
            .WithPipelineConfiguration(context => context.Steps.FirstOrDefault(static s => s.Name == ManifestStep)?.DependsOn(name));
    }

    /// <summary>A manifest names no target, whatever environments the AppHost has.</summary>
    public static bool WritesManifest(IDistributedApplicationBuilder builder) => builder.Configuration["Pipeline:Step"] == ManifestStep;

    /// <summary>Applies the cluster's settings. Call it once they are final, and before publishers read the model.</summary>
    /// <exception cref="DistributedApplicationException">The deployment would lose data, be open, or not work.</exception>
    public static async Task PrepareAsync(IResourceBuilder<EtcdClusterResource> cluster, IServiceProvider services)
    {
        (EtcdClusterResource it, IDistributedApplicationBuilder builder) = (cluster.Resource, cluster.ApplicationBuilder);
        if (it.IsPublishedWithoutArchive)
            it.Archive = null;

        if (PublishChecks.Refusals(cluster).ToArray() is [_, ..] refusals)
            throw new DistributedApplicationException(string.Join(Environment.NewLine, refusals.Select(refusal => $"{it.Name}: {refusal}")));

        foreach (EtcdMemberResource member in it.Members.Where(static member => !member.IsExcludedFromPublish()))
            await StorageChecks.RequireDataOnVolumeAsync(member, builder.ExecutionContext);

        if (it.Chart is { } release)
        {
            // The manifest publisher also takes the name of its file.
            string path = services.GetRequiredService<IPipelineOutputService>().GetOutputDirectory();
            path = path.EndsWith(".json", StringComparison.Ordinal) ? Path.GetDirectoryName(path)! : path;
            it.ChartOutput = await ChartOutput.PrepareAsync(builder, it, release, Path.Combine(path, it.Name));
        }
        else if (it.PublishedServer is { } server)
        {
            if (PublishChecks.HasDefaultTls(it))
                cluster.PublishWithTls();

            foreach (EtcdMemberResource member in it.Members)
                await server.ApplyAsync(builder.CreateResourceBuilder(member));
        }

        // Aspire still finds those that another resource refers to.
        it.UnusedParameters.ForEach(parameter => builder.Resources.Remove(parameter));
    }

    private static async Task RunAsync(IResourceBuilder<EtcdClusterResource> cluster, PipelineStepContext context)
    {
        string name = cluster.Resource.Name;
        if (cluster.Resource.ChartOutput is { } chart)
            context.Summary.Add($"Helm values for {name}", chart.Write());

        await foreach (string warning in PublishChecks.WarningsAsync(cluster))
        {
            LogWarning(context.Logger, name, warning);
            context.Summary.Add($"Warning for {name}", warning);
        }
    }

    // A refusal is an exception, so that an AppHost or a test can catch it. If none does, a stack trace would bury the message.
    private static void ExitWithRefusal(object sender, UnhandledExceptionEventArgs e)
    {
        object? error = e.ExceptionObject is AggregateException all ? all.InnerException : e.ExceptionObject;
        if (error is not DistributedApplicationException refusal || refusal.Source != typeof(PublishStep).Assembly.GetName().Name)
            return;

        Console.Error.WriteLine($"{refusal.Message}{Environment.NewLine}Nothing was published.");
        Environment.Exit(1);
    }

    [LoggerMessage(LogLevel.Warning, "{Cluster}: {Warning}")]
    private static partial void LogWarning(ILogger logger, string cluster, string warning);
}
