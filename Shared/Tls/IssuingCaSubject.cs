namespace Etcd.Server.Tls;

/// <summary>
/// The subject of a CA from "etcdctl make-ca". It differs from that of 0.4.0, so publishing can tell that no such release has deployed a cluster.
/// </summary>
internal static class IssuingCaSubject
{
    public const string Prefix = "CN=etcd issuing CA ";
}
