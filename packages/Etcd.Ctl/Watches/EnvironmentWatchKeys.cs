using Etcd.CommandLine;
using Etcd.CommandLine.Output;

namespace Etcd.Ctl.Watches;

/// <summary>The keys to watch, where environment variables name them.</summary>
/// <param name="Key">The first key; empty if there is none.</param>
/// <param name="End">The end of the range; empty if there is none.</param>
internal readonly record struct EnvironmentWatchKeys(string Key, string End)
{
    public static EnvironmentWatchKeys Of(Terminal terminal)
    {
        string key = terminal.Variables.GetValueOrDefault("ETCDCTL_WATCH_KEY", "");
        string end = terminal.Variables.GetValueOrDefault("ETCDCTL_WATCH_RANGE_END", "");
        return key.Length > 0 || end.Length == 0
            ? new EnvironmentWatchKeys(key, end)
            : throw Refusals.BadArguments($"ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END={GoText.Quote(end)}");
    }
}
