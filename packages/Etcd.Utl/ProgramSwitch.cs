using System.Diagnostics.CodeAnalysis;

namespace Etcd.Utl;

/// <summary>
/// A feature switch that lets native programs that reference etcdutl trim its commands, like the switch in Etcd.Server.
/// </summary>
internal static class ProgramSwitch
{
    /// <summary>Whether this assembly is run as a program.</summary>
    [FeatureSwitchDefinition("Etcd.Utl.IsProgram")]
    public static bool IsProgram => !AppContext.TryGetSwitch("Etcd.Utl.IsProgram", out bool isProgram) || isProgram;
}
