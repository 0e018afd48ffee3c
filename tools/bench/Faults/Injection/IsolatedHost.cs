using System.Diagnostics;
using Etcd.Bench.Compare;

namespace Etcd.Bench.Faults.Injection;

/// <summary>
/// Runs a member in its own network namespace. A member that has a slow disk or a stderr pipe cannot be restarted. Dispose of the member first.
/// </summary>
internal sealed class IsolatedHost(int member, SlowDisk? disk, bool pipesStderr) : IMemberHost, IDisposable
{
    public string PeerAddress => PeerNetwork.AddressOf(member);

    public NetworkNamespace Namespace { get; } = new();

    public SlowDisk? Disk => disk;

    public StderrPipe? Stderr { get; private set; }

    public Process Start(string executable, IReadOnlyList<string> flags, string logFile)
    {
        Process process = Namespace.Enter(() =>
        {
            disk?.Attach();
            return pipesStderr
                ? Process.Start(new ProcessStartInfo(executable, flags) { RedirectStandardError = true })!
                : LoopbackHost.Instance.Start(executable, flags, logFile);
        });
        if (pipesStderr)
            Stderr = new StderrPipe(process, logFile);
        return process;
    }

    public void Dispose()
    {
        Stderr?.Dispose();
        disk?.Dispose();
        Namespace.Dispose();
    }
}
