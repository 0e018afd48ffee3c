using Microsoft.Extensions.DependencyInjection;

namespace Etcd.AppHost.Tests.Services;

/// <summary>Runs an application's start hooks, but starts no process.</summary>
internal static class PreparedModel
{
    public static IDistributedApplicationBuilder CreateBuilder() => DistributedApplication.CreateBuilder(
        new DistributedApplicationOptions { AssemblyName = "AppHost", DisableDashboard = true, Args = ["--environment", "Local"] });

    public static async Task<DistributedApplication> PrepareAsync(this IDistributedApplicationBuilder builder)
    {
        DistributedApplication application = builder.Build();
        await builder.Eventing.PublishAsync(
            new BeforeStartEvent(application.Services, application.Services.GetRequiredService<DistributedApplicationModel>()),
            TestContext.Current.CancellationToken);
        return application;
    }

    /// <summary>The variables that are plain text.</summary>
    public static async Task<Dictionary<string, string>> EnvironmentAsync(this IResourceBuilder<IResource> resource)
    {
        var context = new EnvironmentCallbackContext(resource.ApplicationBuilder.ExecutionContext, resource.Resource);
        foreach (EnvironmentCallbackAnnotation variable in resource.Resource.Annotations.OfType<EnvironmentCallbackAnnotation>())
            await variable.Callback(context);

        return context.EnvironmentVariables.Where(static v => v.Value is string).ToDictionary(static v => v.Key, static v => (string)v.Value);
    }
}
