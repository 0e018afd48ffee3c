using System.Diagnostics;
using Etcd.Bench.Compare;

namespace Etcd.Bench.Faults.Injection;

/// <summary>Runs a member on loopback, with a slow disk. It cannot be restarted.</summary>
internal sealed class SlowDiskHost(SlowDisk disk) : IMemberHost
{
    public string PeerAddress => LoopbackHost.Instance.PeerAddress;

    public Process Start(string executable, IReadOnlyList<string> flags, string logFile) => NetworkNamespace.OnNewThread(() =>
    {
        disk.Attach();
        return LoopbackHost.Instance.Start(executable, flags, logFile);
    });
}
