namespace Etcd.TestKit.Processes;

/// <summary>
/// The real etcd's programs, for tests with <c>[Needs("etcd")]</c>: in the directory ETCD_REFERENCE, or where .ci/get-etcd installs them.
/// </summary>
internal static class RealEtcd
{
    public static string Server => ExternalPrograms.Resolve("etcd");

    public static string Ctl => ExternalPrograms.Resolve("etcdctl");

    public static string Util => ExternalPrograms.Resolve("etcdutl");

    public static bool IsPresent => ExternalPrograms.IsInstalled("etcd");
}
