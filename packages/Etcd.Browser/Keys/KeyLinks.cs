using Etcd.Client;

namespace Etcd.Browser.Keys;

/// <summary>The addresses of the Keys page. A revision of 0 stands for the newest.</summary>
internal static class KeyLinks
{
    public static string Tree(long revision) => revision == 0 ? "keys" : $"keys?revision={revision}";

    public static string Key(EtcdKey key, long revision = 0) => To("key", key, revision);

    public static string Folder(EtcdKey path, long revision) => To("folder", path, revision);

    private static string To(string kind, EtcdKey path, long revision) =>
        $"keys?{kind}={Uri.EscapeDataString(KeyText.ToQuery(path))}{(revision == 0 ? "" : $"&revision={revision}")}";
}
