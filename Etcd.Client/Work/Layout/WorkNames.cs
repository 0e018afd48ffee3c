namespace Etcd.Client;

/// <summary>Turns a name into one level of a key and back, so that "a" and "a/b" share no keys. The escaping is that of semaphores.</summary>
internal static class WorkNames
{
    public static string Escape(string name) => name.Replace("%", "%25", StringComparison.Ordinal).Replace("/", "%2F", StringComparison.Ordinal);

    public static string Unescape(string level) => level.Replace("%2F", "/", StringComparison.Ordinal).Replace("%25", "%", StringComparison.Ordinal);
}
