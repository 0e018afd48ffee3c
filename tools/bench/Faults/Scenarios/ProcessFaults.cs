using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Bench.Faults.Injection;

namespace Etcd.Bench.Faults.Scenarios;

/// <summary>Faults that block, kill or restart a member's process.</summary>
internal static class ProcessFaults
{
    public static readonly Fault UnreadStderr =
        new("unread-stderr", "The leader logs requests as slow, to a full pipe that nobody reads.", Fault.Leader, BlockStderrAsync)
        {
            PipesStderr = true,
        };

    public static readonly Fault Pause = new("pause", "The leader gets SIGSTOP, and SIGCONT at the end.", Fault.Leader, PauseAsync);

    public static readonly Fault Kill = new("kill", "The leader gets SIGKILL, and is restarted at the end.", Fault.Leader, KillAsync);

    public static readonly Fault RollingRestart = new(
        "rolling-restart", "Each member in turn gets SIGTERM and is restarted. Keep-alives fail over; puts and reads do not.", null, RestartAllAsync)
    {
        KeepAlivesFailOver = true,
    };

    private static async Task<string> BlockStderrAsync(FaultCluster cluster, CancellationToken cancellationToken)
    {
        StderrPipe pipe = cluster.Hosts[Fault.Leader].Stderr!;
        pipe.Block();
        await Task.Delay(Fault.Duration, cancellationToken);
        bool blocked = !cluster.Members[Fault.Leader].HasExited && pipe.HasBlockedWriter;
        pipe.Unblock();
        return Evidence.Require(blocked, $"{(blocked ? "a" : "no")} thread blocked on the pipe");
    }

    private static async Task<string> PauseAsync(FaultCluster cluster, CancellationToken cancellationToken)
    {
        BenchMember leader = cluster.Members[Fault.Leader];
        leader.Pause();
        await Task.Delay(Fault.Duration, cancellationToken);
        bool paused = leader.IsPaused;
        leader.Resume();
        return Evidence.Require(paused, paused ? "process stopped" : "process not stopped");
    }

    private static async Task<string> KillAsync(FaultCluster cluster, CancellationToken cancellationToken)
    {
        BenchMember leader = cluster.Members[Fault.Leader];
        leader.Kill();
        await Task.Delay(Fault.Duration, cancellationToken);
        string evidence = Evidence.Require(leader.HasExited, leader.HasExited ? "process ended" : "process still running");
        leader.Restart();
        return evidence;
    }

    private static async Task<string> RestartAllAsync(FaultCluster cluster, CancellationToken cancellationToken)
    {
        var minimum = Task.Delay(Fault.Duration, cancellationToken);
        var elapsed = Stopwatch.StartNew();
        foreach (BenchMember member in cluster.Members)
        {
            member.RequestStop();
            bool exited = await Polling.UntilAsync(() => Task.FromResult(member.HasExited), cancellationToken);
            Evidence.Require(exited, $"{member.Name} ignored SIGTERM");
            member.Restart();
            await cluster.WaitUntilAllServeAsync(cancellationToken);
        }

        elapsed.Stop();
        await minimum;
        return $"{cluster.Members.Count} restarts in {elapsed.Elapsed.TotalSeconds:0} s";
    }
}
