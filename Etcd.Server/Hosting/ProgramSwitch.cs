using System.Diagnostics.CodeAnalysis;

namespace Etcd.Server.Hosting;

/// <summary>
/// A feature switch that lets Native AOT trim the server's entry point. A native program keeps the entry points of the executables
/// that it references, and all code that they reach. A program that needs no server turns this switch off in its project file, which
/// halves its size.
/// </summary>
internal static class ProgramSwitch
{
    /// <summary>Whether this assembly is run as a program.</summary>
    [FeatureSwitchDefinition("Etcd.Server.IsProgram")]
    public static bool IsProgram => !AppContext.TryGetSwitch("Etcd.Server.IsProgram", out bool isProgram) || isProgram;
}
