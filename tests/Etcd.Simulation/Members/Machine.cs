using System.Globalization;
using Etcd.Server.Admission;
using Etcd.Server.DataDirectory;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Network;
using Etcd.TestKit.Disk;

namespace Etcd.Simulation.Members;

/// <summary>
/// A machine with a disk, a clock and at most one member process. It outlives its processes through crashes, power failures and pauses.
/// </summary>
internal sealed class Machine : INetworkMember
{
    private readonly SimCluster _cluster;
    private readonly SimRandom _random;
    private long _pausedUntil;
    private long _slowUntil;
    private bool _restarting;
    private bool _isLeaving;
    private int _starts;
    private bool? _hadExtensions;

    /// <param name="cluster">The cluster.</param>
    /// <param name="id">Its member.</param>
    /// <param name="name">Its name in traces.</param>
    /// <param name="random">Draws what happens on it.</param>
    /// <param name="replaced">The machine whose disk and address this one takes, with another member; null for a new one.</param>
    public Machine(SimCluster cluster, MemberId id, string name, SimRandom random, Machine? replaced = null)
    {
        _cluster = cluster;
        _random = random;
        Id = id;
        Name = name;
        Clock = replaced?.Clock ?? new SimClock(cluster.Scheduler);
        Disk = replaced?.Disk ?? new SimDisk(new SimDiskOptions { Random = random });
        Url = replaced?.Url ?? cluster.UrlOf(id);
        FirstId = replaced?.FirstId ?? id;
        IsFirst = replaced?.IsFirst ?? false;
        Memory = replaced?.Memory
            ?? (Options.HeapBytesMin is > 0 and var min ? new MemoryBudget(random.LogUniform(min, 32 * min)) : MemoryBudget.Unlimited);
        if (replaced is not null)
        {
            replaced.IsGone = true;
            replaced.Disk = new SimDisk(new SimDiskOptions { Random = random });
        }
    }

    public MemberId Id { get; }

    public string Name { get; }

    public SimClock Clock { get; }

    public SimDisk Disk { get; private set; }

    /// <summary>The budget of its next process.</summary>
    public MemoryBudget Memory { get; private set; }

    /// <summary>Its member's peer URL.</summary>
    public string Url { get; }

    /// <summary>The member's id according to its flags: another one if it was replaced.</summary>
    public MemberId FirstId { get; }

    /// <summary>Whether its member is an initial one, which bootstraps the cluster.</summary>
    public bool IsFirst { get; init; }

    /// <summary>Whether its member has ever started far enough to have a log.</summary>
    public bool HasBegun { get; set; }

    /// <summary>The running process; null if there is none.</summary>
    public SimProcess? Process { get; private set; }

    /// <summary>The running member; null if there is none.</summary>
    public SimMemberProcess? SimMemberProcess => Process as SimMemberProcess;

    public bool IsUp => SimMemberProcess is not null;

    /// <summary>Whether it stays down until <see cref="Release"/>.</summary>
    public bool IsHeldDown { get; private set; }

    /// <summary>Whether it was removed from the cluster for good.</summary>
    public bool IsGone { get; private set; }

    /// <summary>The committed terms that each of its processes has started with.</summary>
    public List<string> RecoveredTerms { get; } = [];

    public bool IsPaused => _cluster.Scheduler.Now < _pausedUntil;

    /// <summary>The call that does not return until <see cref="Release"/>; null for none.</summary>
    public BlockingCall? Stalled { get; set; }

    /// <summary>The mean duration of every fsync until <see cref="Release"/>; zero for a healthy disk.</summary>
    public long SlowSync { get; set; }

    public bool IsDiskSlow => SlowSync > 0 || Scheduler.Now < _slowUntil;

    public bool IsDiskStalled => Stalled is BlockingCall.Write or BlockingCall.Sync;

    private Scheduler Scheduler => _cluster.Scheduler;

    private SwarmOptions Options => _cluster.Options;

    /// <summary>The files with the store's records.</summary>
    public IReadOnlyList<string> StoreFiles => Disk.DirectoryExists(SimMemberProcess.StoreFolder)
        ? [.. Disk.List(SimMemberProcess.StoreFolder)
            .Where(static name => name.EndsWith(".seg", StringComparison.Ordinal))
            .Select(static name => SimMemberProcess.StoreFolder + "/" + name)
            .Where(path => Disk.ReadAll(path).Length > 0)]
        : [];

    public bool IsAlive(object life) => ReferenceEquals(Process, life);

    /// <summary>Starts a process; retries later if that fails.</summary>
    public void Start()
    {
        if (Process is not null || IsHeldDown || IsGone)
            return;

        if (Options.DiskLossRate > 0 && !_cluster.Mutation.ForgetsLosses && !WriteAheadLog.Exists(Disk, SimMemberProcess.Wal))
        {
            var asking = new FirstStartProcess(_cluster, this, "s" + (++_starts).ToString(CultureInfo.InvariantCulture) + "of" + Name.Replace("'", "x", StringComparison.Ordinal));
            Process = asking;
            Say("asks whether it had data");
            Do(asking, asking.Start);
            return;
        }

        Start(new ClusterBootstrap(
            new MemberBootstrap(Id, SimCluster.ClusterId, IsFirst && Id == FirstId ? _cluster.FirstMembers : []), _cluster.KnownPeers(this)));
    }

    /// <summary>Starts the member's process.</summary>
    public void Start(ClusterBootstrap bootstrap)
    {
        _cluster.Trace.Mix(30, Id.Value, 0);
        SynchronizationContext? outside = SynchronizationContext.Current;
        SimMemberProcess simMemberProcess;
        try
        {
            Process = simMemberProcess = new SimMemberProcess(_cluster, this, _random.Fork(), bootstrap);
        }
        catch (SimulatedCrashException)
        {
            PowerFailure();
            return;
        }
        catch (Exception e) when (e is FileSystemException or InsufficientMemoryException)
        {
            HandleFailure(e);
            return;
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outside);
        }

        if (_hadExtensions == !simMemberProcess.HasExtensions)
            _cluster.History.Failover.Count(FailoverPath.ReleaseChanged);

        _hadExtensions = simMemberProcess.HasExtensions;
        Say((simMemberProcess.HasExtensions ? "started: " : "started as etcd: ") + simMemberProcess.Describe());
        Do(simMemberProcess, simMemberProcess.Start);
    }

    /// <summary>The others say that a member may start here: this machine's own or, if that one has lost its data, the one that replaces it.</summary>
    public void Begin(FirstStartProcess asked, ClusterBootstrap found) => Scheduler.After(StepDelay(), () =>
    {
        if (!IsAlive(asked))
            return;

        EndLife();
        if (found.Self.Id == Id)
            Start(found);
        else
            _cluster.Replace(this, found);
    });

    /// <summary>The member must not start, because it has lost its data.</summary>
    public void Refuse(FirstStartProcess asked, Exception reason) => Scheduler.After(StepDelay(), () =>
    {
        if (Options.Rejoins)
            throw new SimulationFailure("replacement", $"{Name} is not replaced: {reason.Message}", reason);

        if (!IsAlive(asked))
            return;

        Say("refuses to start");
        HoldDown();
        _cluster.RemoveLost(this);
    });

    /// <summary>Its disk is replaced by an empty one.</summary>
    public void LoseDisk()
    {
        Say("loses its disk");
        _cluster.Trace.Mix(33, Id.Value, 0);
        _cluster.LostDisks++;
        EndLife();
        Disk = new SimDisk(new SimDiskOptions { Random = _random });
        HasBegun = false;
        StartLater();
    }

    /// <summary>Whether a process may still send: not if its machine has just lost power.</summary>
    public bool CanSend(object life) => IsAlive(life) && !Disk.HasCrashed;

    /// <summary>Runs work in a process. If the machine is paused, the work waits.</summary>
    public void Do(SimProcess life, Action work)
    {
        if (!IsAlive(life))
            return;

        if (IsPaused)
        {
            Scheduler.At(_pausedUntil, () => Do(life, work));
            return;
        }

        SynchronizationContext? outside = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(new ProcessContext(life));
        try
        {
            work();
        }
        catch (SimulatedCrashException)
        {
            // Handled below.
        }
        catch (FileSystemException e)
        {
            HandleFailure(e);
            return;
        }
        catch (StoreException)
        {
            // A client's read has found damage; the client gets an error.
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outside);
        }

        if (Disk.HasCrashed)
        {
            PowerFailure();
            return;
        }

        life.LookAfterStep();
        if (life.Failure is { } failure)
        {
            HandleFailure(failure);
        }
        else if (life.IsRemoved && !_isLeaving)
        {
            _isLeaving = true;
            Say("knows that it was removed");
            Leave();
        }
    }

    /// <summary>Runs work in a process after a delay.</summary>
    public void DoAfter(SimProcess life, long delay, Action work) => Scheduler.After(delay, () => Do(life, work));

    void INetworkMember.After(object life, long delay, Action<IPeerInbox> say) =>
        Scheduler.After(delay, () =>
        {
            if (IsAlive(life))
                Do((SimMemberProcess)life, () => say(((SimMemberProcess)life).Inbox));
        });

    public void Receive(Message message)
    {
        if (SimMemberProcess is not { } simMemberProcess)
            return;

        if (!simMemberProcess.Takes(message.From))
            _cluster.Machines.Find(machine => machine.Id == message.From)?.LearnRemoval();
        else
            Do(simMemberProcess, () => simMemberProcess.Inbox.Deliver(_cluster.Mutation.Receive(simMemberProcess, message)));
    }

    /// <summary>Another member answers that this one was removed.</summary>
    private void LearnRemoval()
    {
        if (SimMemberProcess is { } simMemberProcess)
            DoAfter(simMemberProcess, StepDelay(), simMemberProcess.Removed);
    }

    public void ReceiveSnapshot(Message message, byte[] content, Action<bool> whenDone)
    {
        if (SimMemberProcess is not { } simMemberProcess)
        {
            whenDone(false);
            return;
        }

        Do(simMemberProcess, () =>
        {
            bool arrived = false;
            try
            {
                simMemberProcess.TakeSnapshot(message, content);
                arrived = true;
            }
            catch (FileSystemException e)
            {
                Say("could not keep a snapshot: " + e.Message);
            }

            whenDone(arrived);
        });
    }

    /// <summary>The duration of the next write and sync.</summary>
    public long SyncDelay() =>
        SlowSync > 0 ? _random.NextInt64(SlowSync * 3 / 4, SlowSync * 5 / 4)
        : IsDiskSlow ? _random.LogUniform(100 * Scheduler.Millisecond, 3 * Scheduler.Second)
        : _random.LogUniform(SwarmOptions.Ticks(Options.SyncMsMin), SwarmOptions.Ticks(Options.SyncMsMax));

    /// <summary>The time from a wake-up to the step.</summary>
    public long StepDelay() => _random.LogUniform(Scheduler.Microsecond, SwarmOptions.Ticks(Options.StepMsMax));

    /// <summary>Suspends the process for a while; it does not notice.</summary>
    public void Pause(long ticks)
    {
        Say("paused");
        _cluster.Trace.Mix(31, Id.Value, (ulong)ticks);
        _pausedUntil = Math.Max(_pausedUntil, Scheduler.Now + ticks);
    }

    /// <summary>Slows the disk for a while.</summary>
    public void SlowDisk(long ticks) => _slowUntil = Math.Max(_slowUntil, Scheduler.Now + ticks);

    /// <summary>Ends the process, after its own failure or from outside; everything it wrote stays.</summary>
    public void Kill()
    {
        Say("killed");
        EndProcess();
        StartLater();
    }

    /// <summary>Ends the process, and triples the heap for the next.</summary>
    public void RestartWithMoreMemory()
    {
        Memory = new MemoryBudget(3 * Memory.HeapBytes);
        Kill();
    }

    /// <summary>Cuts the machine's power.</summary>
    public void PowerFailure()
    {
        CrashKind kind = _random.Next(3) switch { 0 => CrashKind.NothingUnsynced, 1 => CrashKind.EverythingUnsynced, _ => CrashKind.Torn };
        Say("power failure: " + kind);
        _cluster.Trace.Mix(32, Id.Value, (ulong)kind);
        EndLife();
        Disk = Disk.Crash(kind, new SimDiskOptions { Random = _random });
        StartLater();
    }

    /// <summary>Stops it and keeps it down until <see cref="Release"/>.</summary>
    public void HoldDown()
    {
        IsHeldDown = true;
        if (Process is not null)
            EndProcess();
    }

    /// <summary>Lets it run again.</summary>
    public void Release()
    {
        IsHeldDown = false;
        _pausedUntil = Math.Min(_pausedUntil, Scheduler.Now);
        _slowUntil = 0;
        SlowSync = 0;
        Stalled = null;
        Disk.CapacityBytes = long.MaxValue;
        Disk.CrashAtOperation = 0;
        Disk.FailSyncAtOperation = 0;
        StartLater();
    }

    /// <summary>Stops it for good.</summary>
    public void Destroy()
    {
        Say("gone");
        IsGone = true;
        EndProcess();
    }

    /// <summary>
    /// Shuts a removed member down once all others have the removal on their disks as committed. Before that, its vote may be needed: members that do
    /// not know of the removal still count it as a voter.
    /// </summary>
    private void Leave() => Scheduler.After(500 * Scheduler.Millisecond, () =>
    {
        if (_cluster.IsSettled(_cluster.Membership.RemovedAt(Id)))
        {
            Destroy();
        }
        else
        {
            Leave();
        }
    });

    private void HandleFailure(Exception failure)
    {
        switch (failure)
        {
            case FileSystemException e:
                Say("stopped: " + e.Message);
                // After a failed sync, processes see data that may not be on the disk, so the machine must lose power too.
                if (Disk.SyncHasFailed)
                {
                    PowerFailure();
                }
                else
                {
                    EndProcess();
                    StartLater();
                }

                break;
            case InsufficientMemoryException e when Options.HeapBytesMin > 0:
                // Members with more memory have admitted what this one cannot hold. It must come back with all its data.
                Say("stopped: " + e.Message);
                _cluster.MemoryStops++;
                RestartWithMoreMemory();
                break;
            case SimulationFailure found:
                throw found;
            default:
                throw new SimulationFailure("member failed", $"{Name}: {failure.Message}", failure);
        }
    }

    private void EndProcess()
    {
        bool wasUp = IsUp;
        EndLife();
        if (wasUp && Options.UsesExtensions)
            Faults.Refusals.OnProcessEnded(_cluster, this);

        if (Disk.SyncHasFailed || Disk.HasCrashed)
        {
            Disk = Disk.Crash(CrashKind.NothingUnsynced, new SimDiskOptions { Random = _random });
        }
        else
        {
            Disk.KillProcess();
        }
    }

    private void EndLife()
    {
        SimProcess? life = Process;
        Process = null;
        _pausedUntil = 0;
        life?.End();
    }

    private void StartLater()
    {
        if (_restarting || IsHeldDown || IsGone)
            return;

        _restarting = true;
        Scheduler.After(_random.LogUniform(10 * Scheduler.Millisecond, SwarmOptions.Ticks(_cluster.IsHealing ? 200 : Options.DownMsMax)), () =>
        {
            _restarting = false;
            Start();
        });
    }

    private void Say(string what)
    {
        if (_cluster.Trace.IsOn)
            _cluster.Trace.Say(Name, what);
    }
}
