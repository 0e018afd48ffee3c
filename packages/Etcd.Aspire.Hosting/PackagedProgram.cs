using System.Reflection;
using System.Runtime.InteropServices;

namespace Aspire.Hosting;

/// <summary>Locates the programs that ship in this package, so that nothing needs to be downloaded.</summary>
internal static class PackagedProgram
{
    /// <summary>The server that members run unless they are given another program.</summary>
    public const string Server = "EtcdServer";

    /// <summary>The key browser.</summary>
    public const string Browser = "EtcdBrowser";

    /// <summary>The .NET installation that runs this program. The others use it too.</summary>
    public static string DotnetRoot { get; } = Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory());

    private static string Dotnet => Path.Combine(DotnetRoot, OperatingSystem.IsWindows() ? "dotnet.exe" : "dotnet");

    /// <summary>Returns the command that starts a program, and the arguments that it needs first.</summary>
    /// <param name="program">One of the programs above.</param>
    /// <param name="appHost">The AppHost's assembly, in which the package's targets record the program's path.</param>
    public static (string Command, string[] Arguments) Find(string program, Assembly? appHost)
    {
        string path = PathOf(program, appHost);
        return path.EndsWith(".dll", StringComparison.Ordinal) ? (Dotnet, ["exec", path]) : (path, []);
    }

    /// <summary>The program's file. Its dependencies are in the same directory.</summary>
    public static string PathOf(string program, Assembly? appHost) =>
        appHost?.GetCustomAttributes<AssemblyMetadataAttribute>().FirstOrDefault(a => a.Key == program)?.Value
            ?? FindInCheckout(program)
            ?? throw new DistributedApplicationException(
                $"The build has not recorded where the program {program} is. Reference the package or project Etcd.Aspire.Hosting from the AppHost.");

    /// <summary>Reads the list that a project reference brings. Each line is like <c>EtcdServer=/src/etcd/Etcd.Server/bin/Etcd.Server</c>.</summary>
    private static string? FindInCheckout(string program)
    {
        string list = Path.Combine(AppContext.BaseDirectory, "Etcd.Aspire.Hosting.programs");
        return File.Exists(list) ? File.ReadLines(list).Select(static line => line.Split('=', 2)).FirstOrDefault(e => e[0] == program)?[1] : null;
    }
}
