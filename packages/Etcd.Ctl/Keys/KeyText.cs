using Etcd.Client;
using Etcd.CommandLine.Output;

namespace Etcd.Ctl.Keys;

/// <summary>Keys in reports.</summary>
internal static class KeyText
{
    /// <summary>The key, in quotes only if it needs escapes: it may hold any bytes.</summary>
    public static string Of(EtcdKey key)
    {
        string quoted = GoText.Quote(key.Span);
        return quoted.Length == key.ToString().Length + 2 ? quoted[1..^1] : quoted;
    }
}
