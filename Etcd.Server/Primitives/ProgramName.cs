namespace Etcd.Server.Primitives;

/// <summary>The name of the server's executable, for messages that tell an operator what to run.</summary>
internal static class ProgramName
{
    /// <summary>"etcd" if the executable was installed under that name, as tools/archive does; otherwise the build's name.</summary>
    public static string Server { get; } = Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "etcd" ? "etcd" : "Etcd.Server";
}
