using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.Failover;

/// <summary>The servers without the failover extensions.</summary>
internal static class OldServers
{
    public const string Original = "etcd";
    public const string Release = "release f1cf85a0";

    /// <summary>Skips the test if the release has not been built.</summary>
    public static ServerProgram Named(string name)
    {
        if (name == Original)
            return ServerProgram.Real;

        string file = Environment.GetEnvironmentVariable("ETCD_OLD_SERVER") ?? "";
        if (!File.Exists(file))
            ExternalPrograms.SkipAsMissing($"set ETCD_OLD_SERVER to the server of {name}");
        return new ServerProgram(name, file);
    }
}
