using System.Collections.Concurrent;
using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>A <see cref="Deployment"/> in which each member and the archive have a <see cref="LoopDisk"/>, and whose power can be cut.</summary>
internal sealed class LoopCluster : IAsyncDisposable
{
    /// <summary>The archive's index in <see cref="Disks"/>.</summary>
    public const int Archive = 3;

    /// <summary>The indexes of all disks: the members' and the archive's.</summary>
    public static readonly int[] Everything = [.. Deployment.All, Archive];

    private const int LoggedProcesses = 6;
    private const int LoggedLines = 40;

    // A trigger's thread reads it.
    private readonly ConcurrentDictionary<int, CapturedProcess> _running = [];
    private readonly List<(int Member, CapturedProcess Process)> _launched = [];
    private MountNamespace? _mounts;

    public LoopCluster() => Writers = new Writers(Deployment);

    /// <summary>For calls to the members. Start and kill them through this class.</summary>
    public Deployment Deployment { get; } = new();

    public Writers Writers { get; }

    public IReadOnlyList<LoopDisk> Disks { get; private set; } = [];

    /// <summary>The ID of each member that has been seen ready since its disk was formatted.</summary>
    public Dictionary<int, ulong> KnownIds { get; } = [];

    /// <summary>Makes the disks, and starts the members with fsync and an archive. Further flags override those.</summary>
    public async Task StartAsync(FileSystemKind kind, params string[] flags)
    {
        _mounts = await MountNamespace.CreateAsync(Path.GetDirectoryName(Deployment.Volume(0))!);
        Disks = [.. Everything.Select(i => new LoopDisk(_mounts, Deployment.Volume(i), kind))];
        Deployment.Launcher = _mounts.Launcher;
        Deployment.Flags =
        [
            "--auto-bootstrap", "--unsafe-no-fsync=false", $"--archive={Deployment.Volume(Archive)}/archive",
            "--snapshot-count=100", "--snapshot-catchup-entries=50", .. flags,
        ];
        await WipeAsync(Everything);
        Launch(Deployment.All);
    }

    /// <summary>Starts those of the members that are not running, without waiting.</summary>
    public void Launch(params int[] members)
    {
        lock (_launched)
        {
            foreach (int member in members.Except(_running.Keys))
                _launched.Add((member, _running[member] = Deployment.Launch(member)));
        }
    }

    /// <summary>Kills processes only: what they wrote stays in the page cache.</summary>
    public Task KillAsync(params int[] members) => Deployment.KillAsync([.. members.Where(i => _running.TryRemove(i, out _))]);

    /// <summary>Kills members and replaces their disks with empty ones.</summary>
    public async Task WipeAsync(params int[] disks)
    {
        await KillAsync(disks);
        await Task.WhenAll(disks.Select(i => Disks[i].FormatAsync()));
        Array.ForEach(disks, i => KnownIds.Remove(i));
    }

    /// <summary>
    /// Begins a phase, and cuts the power at a file event. Returns with the victims dead, their disks mounted and the writers stopped.
    /// </summary>
    /// <param name="plan">When to cut, and what.</param>
    /// <param name="begin">Begins the phase.</param>
    /// <param name="isInProgress">Whether the phase is unfinished. It sees the victims' files as they were at the cut.</param>
    public async Task<PowerCut> CutAsync(CutPlan plan, Action begin, Func<bool> isInProgress)
    {
        string moment;
        using (var trigger = new FileTrigger(Disks[plan.Watched].Root, plan.FirstEvent, plan.Nth, () => Freeze(plan.Victims)))
        {
            begin();
            moment = await trigger.WaitAsync();
        }

        // A thread that still ran would see I/O errors, which no real power cut shows it.
        await UntilAsync(() => ProcessesOf(plan.Victims).All(IsFrozen), "all threads to stop");
        var cut = new PowerCut($"disks {string.Join(',', plan.Victims)} at {moment} on disk {plan.Watched}", isInProgress());
        Array.ForEach(plan.Victims, i => Disks[i].ShutDown());

        await KillAsync(plan.Victims);
        await Writers.StopAsync();
        await Task.WhenAll(plan.Victims.Select(async i =>
        {
            await Disks[i].UnmountAsync();
            await Disks[i].MountAsync();
        }));
        return cut;
    }

    /// <summary>The end of the logs of the last processes, including those before the cut.</summary>
    public string Logs() => string.Join('\n', _launched.TakeLast(LoggedProcesses).Select(
        static p => $"--- m{p.Member}\n{string.Join('\n', p.Process.Lines.TakeLast(LoggedLines))}"));

    public async ValueTask DisposeAsync()
    {
        await using (Deployment)
        await using (_mounts)
        await using (Writers)
            await KillAsync(Deployment.All);
    }

    private static bool IsFrozen(CapturedProcess process)
    {
        try
        {
            return Directory.GetDirectories($"/proc/{process.Id}/task")
                .All(static thread => File.ReadLines(Path.Combine(thread, "status")).Contains("State:\tT (stopped)"));
        }
        catch (IOException) when (!process.HasExited)
        {
            // One of its threads has ended meanwhile.
            return false;
        }
    }

    private void Freeze(int[] members)
    {
        // Members that are launched together must all be there.
        lock (_launched)
        {
            foreach (CapturedProcess process in ProcessesOf(members))
                process.Send(Signal.Stop);
        }
    }

    private IEnumerable<CapturedProcess> ProcessesOf(int[] members) => members.Select(_running.GetValueOrDefault).OfType<CapturedProcess>();
}
