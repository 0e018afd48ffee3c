using System.Xml.Linq;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace Aspire.Hosting.Users;

/// <summary>Predicts the application name and environment of a service's .NET host. They name its settings layers.</summary>
internal static class ServiceHost
{
    private static readonly string[] s_environmentVariables = ["DOTNET_ENVIRONMENT", "ASPNETCORE_ENVIRONMENT"];

    /// <summary>The name of a project's assembly; null for other resources.</summary>
    public static string? ApplicationNameOf(IResource service)
    {
        if (ProjectFileOf(service) is not { } file)
            return null;

        string project = Path.GetFileNameWithoutExtension(file);
        // A file-based application has no XML.
        string? declared = file.EndsWith("proj", StringComparison.Ordinal) && File.Exists(file)
            ? XDocument.Load(file).Descendants().LastOrDefault(static e => e.Name.LocalName == "AssemblyName")?.Value.Trim()
            : null;
        string name = declared?.Replace("$(MSBuildProjectName)", project, StringComparison.Ordinal) ?? project;
        // Only MSBuild can evaluate other properties.
        return name.Length == 0 || name.Contains('$') ? project : name;
    }

    /// <summary>
    /// The environments in which a service may run. The standard three are always among them, because a deployment can choose one after
    /// publishing.
    /// </summary>
    public static async Task<IEnumerable<string>> EnvironmentsOfAsync(IResource service, IDistributedApplicationBuilder builder)
    {
        Dictionary<string, object> declared = await DeclaredVariables.OfAsync(service, builder.ExecutionContext);
        string?[] names =
        [
            Environments.Development, Environments.Staging, Environments.Production, builder.Environment.EnvironmentName,
            .. s_environmentVariables.Select(name => declared.GetValueOrDefault(name) as string),
            .. builder.ExecutionContext.IsRunMode ? InLaunchProfiles(service) : [],
        ];
        return names.OfType<string>().Where(static name => name.Length != 0);
    }

    private static string? ProjectFileOf(IResource service) => service.Annotations.OfType<IProjectMetadata>().LastOrDefault()?.ProjectPath;

    private static IEnumerable<string?> InLaunchProfiles(IResource service)
    {
        if (ProjectFileOf(service) is not { } project)
            return [];

        string file = project.EndsWith(".cs", StringComparison.Ordinal)
            ? Path.ChangeExtension(project, ".run.json")
            : Path.Combine(Path.GetDirectoryName(project)!, "Properties", "launchSettings.json");
        using var settings = new ConfigurationManager();
        settings.AddJsonFile(Path.GetFullPath(file), optional: true);
        return
        [
            .. from profile in settings.GetSection("profiles").GetChildren()
               from name in s_environmentVariables
               select profile[$"environmentVariables:{name}"],
        ];
    }
}
