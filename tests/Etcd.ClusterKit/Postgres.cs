using Etcd.TestKit.Processes;

namespace Etcd.ClusterKit;

/// <summary>A new PostgreSQL on loopback, for tests with <c>[Needs("sh", "pg_config", "setpriv")]</c>.</summary>
internal static class Postgres
{
    public const string Ready = "ready to accept connections";

    // PostgreSQL refuses to run as root, and Debian keeps its programs off the PATH.
    private const string Script = """
        PATH=$(pg_config --bindir):$PATH as=
        if [ "$(id -u)" = 0 ]; then chown nobody .; as='setpriv --reuid=nobody --regid=nogroup --clear-groups'; fi
        $as initdb -D data --auth=scram-sha-256 --auth-local=trust --pwfile=admin --no-sync
        $as postgres --single -D data postgres
        exec $as postgres -D data -h 127.0.0.1 -p "$0" -k ''
        """;

    public static CapturedProcess Start(TempFolder folder, int port, IEnumerable<string> statements)
    {
        folder.Write("admin", Guid.NewGuid().ToString());
        return CapturedProcess.Start("sh", ["-ec", Script, $"{port}"], input: string.Join('\n', statements) + "\n", folder: folder.Path);
    }
}
