using System.Reflection;

namespace AppHost.Samples;

/// <summary>Starts a sample's assembly directly. Aspire would use "dotnet run", which costs each instance 4 s of CPU time and a second process.</summary>
internal static class DirectLaunch
{
#pragma warning disable ASPIREEXTENSION001 // WithLaunchToolArgs is still experimental in Aspire.
    public static IResourceBuilder<ProjectResource> WithDirectLaunch(this IResourceBuilder<ProjectResource> sample)
    {
        // An IDE and "dotnet watch" launch projects themselves.
        IDistributedApplicationBuilder builder = sample.ApplicationBuilder;
        if (builder.ExecutionContext.IsPublishMode || (builder.Configuration["DEBUG_SESSION_PORT"] ?? builder.Configuration["DOTNET_WATCH"]) is not null)
            return sample;

        // AppHost.csproj records the paths.
        string project = Path.GetFileNameWithoutExtension(sample.Resource.GetProjectMetadata().ProjectPath);
        string assembly = typeof(DirectLaunch).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(a => a.Key == project).Value!;
        return sample.WithLaunchToolArgs(context => context.Args.Add(assembly));
    }
#pragma warning restore ASPIREEXTENSION001
}
