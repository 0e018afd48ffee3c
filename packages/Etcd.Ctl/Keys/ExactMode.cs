using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;

namespace Etcd.Ctl.Keys;

/// <summary>The flag <c>--exact</c> of rollback and restore.</summary>
internal static class ExactMode
{
    public static Flag<bool> NewFlag() => Flag.Switch("exact", "also replace keys that have a lease (unsafe for locks and elections)");

    public static void Warn(Invocation call) => call.Terminal.Error.WriteLine(
        "Warning: --exact also replaces leased keys. It can evict lock holders, revive released locks and make old fencing tokens valid.");
}
