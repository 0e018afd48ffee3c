using Etcd.Server.Primitives;

namespace Etcd.Server.Admission;

/// <summary>The kind of work for which a call acquires a fair-share slot.</summary>
internal enum WorkKind : byte
{
    None,

    Read,

    /// <summary>A read of any size. It is expected to be as large as the caller's previous one.</summary>
    List,

    Write,

    /// <summary>A revoke, a small delete or a compaction. These free what others wait for, so a few of them bypass the share.</summary>
    Relief,
}

/// <summary>The slot that one call holds or waits for in <see cref="FairShareLimiter"/>.</summary>
internal struct FairShareSlot
{
    public WorkKind Kind;
    public long Cost;

    /// <summary>When the call began to wait, or began to run if its latency is sampled; otherwise null.</summary>
    public long? Since;

    /// <summary>Whether the call began on a nearly idle member.</summary>
    public bool IsUnloaded;

    public LinkedListNode<(Reservation Call, TaskCompletionSource<bool> Started)>? Waiting;
}

/// <summary>One caller's waiting calls, running cost and latencies in <see cref="FairShareLimiter"/>.</summary>
internal sealed class CallerQueue
{
    public LinkedList<(Reservation Call, TaskCompletionSource<bool> Started)> Waiting { get; } = new();

    public long RunningCost { get; set; }

    public long WaitingCost { get; set; }

    public int RunningSmall { get; set; }

    public int RunningRelief { get; set; }

    /// <summary>Calls that have had to wait.</summary>
    public long Waits { get; set; }

    public long? ActiveAt { get; set; }

    // The remaining properties cover the time since the last tick.
    public long PeakRunningCost { get; set; }

    /// <summary>Running and waiting calls together.</summary>
    public long PeakDemand { get; set; }

    public LatencyMean Reads { get; set; }

    public LatencyMean Writes { get; set; }
}

/// <summary>
/// Shares a member's processing time fairly among its callers. Each caller may run calls concurrently up to the same total cost; further
/// calls wait for a slot in the caller's own queue. The <see cref="ShareController"/> sets that share from the latency of light callers.
/// A lone caller has no limit. Guarded by the lock of <see cref="AdmissionControl"/>.
/// <para>Calls wait before they are refused, because a client that retries immediately would spend the member's time on refusals.</para>
/// </summary>
internal sealed class FairShareLimiter(TimeProvider clock, ClusterWriters writers)
{
    /// <summary>The fixed cost of a call. Costs are in bytes: serving a call takes about as long as handling this many.</summary>
    public const int CallCost = 4 * 1024;

    /// <summary>The cost of each key that a read visits.</summary>
    public const int KeyCost = 32;

    public const long ShareMin = 16 * CallCost;

    public const long InitialShare = 128 * CallCost;

    /// <summary>The number of <see cref="WorkKind.Relief"/> calls that one caller may run outside its share.</summary>
    public const int ReliefCallsMax = 16;

    /// <summary>On a saturated member, a call that has waited this long is refused.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(3);

    /// <summary>How long a caller counts as active after its last call.</summary>
    public static readonly TimeSpan ActiveWindow = TimeSpan.FromSeconds(5);

    private const int SmallCost = 4 * CallCost;

    // A caller may always run this many small calls, so that its locks do not wait behind its own long range read.
    private const int SmallCallsMin = 4;

    // A caller is light if the heaviest asks for this many times as much.
    private const int LightFactor = 4;

    private readonly ShareController _controller = new(clock);
    private readonly HashSet<string> _localUsers = new(StringComparer.Ordinal);

    private long _runningCost;
    private long? _remoteWriterAt;

    // The write latency of all callers since the last tick.
    private LatencyMean _writes;

    /// <inheritdoc cref="ShareController.IsThrottling"/>
    public bool IsSaturated => _controller.IsThrottling;

    /// <summary>Starts a <see cref="WorkKind.Relief"/> call outside its caller's share, unless the caller already runs too many.</summary>
    public static bool TryStartRelief(Reservation call, CallerQueue caller)
    {
        if (caller.RunningRelief >= ReliefCallsMax)
            return false;

        caller.RunningRelief++;
        call.FairShareSlot.Kind = WorkKind.Relief;
        return true;
    }

    /// <summary>Acquires a slot for a call, or queues the call.</summary>
    /// <returns>Null if the call may run now. Otherwise a task whose result says whether the call may run.</returns>
    public Task<bool>? Acquire(Reservation call, CallerQueue caller, WorkKind kind, long cost)
    {
        (call.FairShareSlot.Kind, call.FairShareSlot.Cost) = (kind, cost);
        caller.PeakDemand = Math.Max(caller.PeakDemand, caller.RunningCost + caller.WaitingCost + cost);
        if ((caller.WaitingCost == 0 && Fits(caller, cost)) || (cost <= SmallCost && caller.RunningSmall < SmallCallsMin))
        {
            Start(ref call.FairShareSlot, caller);
            return null;
        }

        TaskCompletionSource<bool> started = TaskSource.New<bool>();
        (call.FairShareSlot.Waiting, call.FairShareSlot.Since) = (caller.Waiting.AddLast((call, started)), clock.GetTimestamp());
        caller.WaitingCost += cost;
        caller.Waits++;
        return started.Task;
    }

    /// <summary>Releases a call's slot or ends its wait, and starts the waiting calls that now fit.</summary>
    public void Release(Reservation call, CallerQueue caller)
    {
        if (call.FairShareSlot.Waiting is not null)
        {
            Dequeue(call, caller).SetResult(false);
        }
        else if (call.FairShareSlot.Kind == WorkKind.Relief)
        {
            caller.RunningRelief--;
        }
        else
        {
            caller.RunningCost -= call.FairShareSlot.Cost;
            caller.RunningSmall -= call.FairShareSlot.Cost <= SmallCost ? 1 : 0;
            _runningCost -= call.FairShareSlot.Cost;

            // A long response is not sampled, because its duration depends on the client.
            if (call.FairShareSlot.Since is { } began && call[MemoryUse.Response] + call[MemoryUse.Unsent] <= ShareMin && !call.PinsFiles)
                RecordLatency(call.FairShareSlot, caller, clock.GetElapsedTime(began) + ShareController.Jitter);
        }

        call.FairShareSlot = default;
        StartWaiting(caller);
    }

    /// <summary>Adjusts the share, and refuses calls that have waited too long.</summary>
    public void Tick(List<Caller> callers)
    {
        long now = clock.GetTimestamp();
        (int active, CallerLoad load) = Measure(callers, now);
        if (active > 1)
            _controller.Tick(load);
        else
            _controller.RemoveLimit();

        // The wait during a trial does not count.
        bool refuses = _controller.HelpedFor >= WaitMax;
        foreach (Caller each in callers)
        {
            CallerQueue caller = each.Queue;
            StartWaiting(caller);
            while (refuses && caller.Waiting.First?.Value.Call is { } oldest && clock.GetElapsedTime(oldest.FairShareSlot.Since!.Value, now) >= WaitMax)
                Release(oldest, caller);

            (caller.PeakRunningCost, caller.PeakDemand) = (caller.RunningCost, caller.RunningCost + caller.WaitingCost);
            (caller.Reads, caller.Writes) = (default, default);
        }
    }

    private static TaskCompletionSource<bool> Dequeue(Reservation call, CallerQueue caller)
    {
        TaskCompletionSource<bool> started = call.FairShareSlot.Waiting!.Value.Started;
        caller.Waiting.Remove(call.FairShareSlot.Waiting);
        caller.WaitingCost -= call.FairShareSlot.Cost;
        call.FairShareSlot.Waiting = null;
        return started;
    }

    private bool Fits(CallerQueue caller, long cost) => caller.RunningCost == 0 || cost <= _controller.Share - caller.RunningCost;

    private bool IsRecent(long? at, long now) => at is { } then && clock.GetElapsedTime(then, now) < ActiveWindow;

    private void Start(ref FairShareSlot fairShareSlot, CallerQueue caller)
    {
        fairShareSlot.IsUnloaded = fairShareSlot.Kind == WorkKind.Write && _runningCost < ShareMin;
        fairShareSlot.Since = (fairShareSlot.Cost <= SmallCost || fairShareSlot.Kind == WorkKind.Write) && (fairShareSlot.IsUnloaded || _controller.Share != ShareController.Unlimited)
            ? clock.GetTimestamp()
            : null;
        _runningCost += fairShareSlot.Cost;
        caller.RunningCost += fairShareSlot.Cost;
        caller.RunningSmall += fairShareSlot.Cost <= SmallCost ? 1 : 0;
        caller.PeakRunningCost = Math.Max(caller.PeakRunningCost, caller.RunningCost);
    }

    private void StartWaiting(CallerQueue caller)
    {
        while (caller.WaitingCost > 0 && caller.Waiting.First!.Value.Call is var next && Fits(caller, next.FairShareSlot.Cost))
        {
            TaskCompletionSource<bool> started = Dequeue(next, caller);
            Start(ref next.FairShareSlot, caller);
            started.SetResult(true);
        }
    }

    private void RecordLatency(in FairShareSlot fairShareSlot, CallerQueue caller, TimeSpan took)
    {
        // A very large write takes longer on an idle member too.
        if (fairShareSlot.Kind == WorkKind.Write)
            _writes += LatencyMean.Of(took / (1 + (fairShareSlot.Cost / ShareMin)));
        if (fairShareSlot.Cost > SmallCost)
            return;

        if (fairShareSlot.Kind == WorkKind.Write)
            caller.Writes += LatencyMean.Of(took);
        else
            caller.Reads += LatencyMean.Of(took);

        // The first call of a burst starts on an idle member but waits for the rest, so the member must still be nearly idle.
        if (fairShareSlot.IsUnloaded && _runningCost < 2 * ShareMin)
            _controller.NoteUnloaded(took);
    }

    private (int Active, CallerLoad Load) Measure(List<Caller> callers, long now)
    {
        (int active, CallerLoad load) = (0, default);
        _localUsers.Clear();
        foreach (Caller each in callers)
        {
            CallerQueue caller = each.Queue;
            caller.ActiveAt = caller.PeakDemand > 0 ? now : caller.ActiveAt;
            active += IsRecent(caller.ActiveAt, now) ? 1 : 0;
            load.Demand = Math.Max(load.Demand, caller.PeakDemand);
            load.Running = Math.Max(load.Running, caller.PeakRunningCost);
            if (each.IsUser && IsRecent(caller.ActiveAt, now))
                _localUsers.Add(each.Name);
        }

        foreach (Caller each in callers)
        {
            CallerQueue caller = each.Queue;
            if (load.Demand > ShareMin && caller.Reads.Count + caller.Writes.Count > 0 && caller.PeakDemand * LightFactor <= load.Demand)
                load = load.With(new CallerLoad { LightDemand = caller.PeakDemand, Reads = caller.Reads, Writes = caller.Writes });
        }

        // A light user's write through another member has taken about as long as the writes that ran here.
        (long local, long? remote) = writers.Tick(_localUsers);
        if (load.Writes.Count == 0 && _writes.Count > 0 && load.Demand > ShareMin && remote * LightFactor <= local)
            load.Writes = LatencyMean.Of(_writes.Value);

        _writes = default;
        _remoteWriterAt = remote is null ? _remoteWriterAt : now;
        return (active + (IsRecent(_remoteWriterAt, now) ? 1 : 0), load);
    }
}
