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
    /// The environments whose layers a service reads. The shared ones always include the standard three, because a
    /// deployment can choose one after publishing. Its own hold secrets, so they are limited to the environment that it is given.
    /// </summary>
    public static async Task<(string[] Shared, string[] Own)> EnvironmentsOfAsync(
        IResource service, IDistributedApplicationBuilder builder, string? hostEnvironment)
    {
        Dictionary<string, object> declared = await DeclaredVariables.OfAsync(service, builder.ExecutionContext);
        object[] given = [.. s_environmentVariables.Where(declared.ContainsKey).Select(name => declared[name])];
        string?[] names =
        [
            Environments.Development, Environments.Staging, Environments.Production, hostEnvironment,
            .. given.OfType<string>(),
            .. builder.ExecutionContext.IsRunMode ? InLaunchProfiles(service) : [],
        ];
        string[] shared = [.. names.OfType<string>().Where(static name => name.Length != 0)];
        string[] byDefault = builder.ExecutionContext.IsRunMode ? shared : [Environments.Production];
        return (shared, given.Length > 0 ? [.. given.OfType<string>()] : byDefault);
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
