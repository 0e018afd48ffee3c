using Etcd.Server.Primitives;

namespace Etcd.Server.Admission;

/// <summary>What a call takes a turn for.</summary>
internal enum TurnKind : byte
{
    None,

    Read,

    /// <summary>A read of any size. It is expected to be as large as the caller's last.</summary>
    List,

    Write,

    /// <summary>A revoke, a small delete or a compaction. These free what others wait for, so a few of them need no turn.</summary>
    Relief,
}

/// <summary>A call's part in <see cref="Turns"/>.</summary>
internal struct Turn
{
    public TurnKind Kind;
    public long Cost;

    /// <summary>When it began to wait, or to run if it is timed; otherwise null.</summary>
    public long? Since;

    /// <summary>Whether it began on a nearly idle member.</summary>
    public bool IsUnloaded;

    public LinkedListNode<(Reservation Call, TaskCompletionSource<bool> Started)>? Waiting;
}

/// <summary>A caller's part in <see cref="Turns"/>.</summary>
internal sealed class CallerTurns
{
    public LinkedList<(Reservation Call, TaskCompletionSource<bool> Started)> Waiting { get; } = new();

    public long RunningCost { get; set; }

    public long WaitingCost { get; set; }

    public int RunningSmall { get; set; }

    public int Relieved { get; set; }

    /// <summary>Calls that have had to wait.</summary>
    public long Waits { get; set; }

    public long? ActiveAt { get; set; }

    // The rest is since the last tick.
    public long PeakRunningCost { get; set; }

    /// <summary>Running and waiting calls together.</summary>
    public long PeakDemand { get; set; }

    public int Timed { get; set; }

    public int Slow { get; set; }
}

/// <summary>
/// Shares a member's time among its callers. Each may run calls up to the same cost at once, the <see cref="Share"/>; further ones wait in its own
/// queue. Nobody can predict the right share, so it follows the latency of light callers, as TCP's window follows losses: it halves while their
/// calls are slow, and grows otherwise. A lone caller has no limit. Guarded by the lock of <see cref="AdmissionControl"/>.
/// <para>Waiting comes before refusing, because a client that retries at once would spend the member's time on refusals.</para>
/// </summary>
internal sealed class Turns(TimeProvider clock, SyncLatency syncs, ClusterWriters writers)
{
    /// <summary>Costs count bytes. Serving a call takes about as long as handling this many.</summary>
    public const int CallCost = 4 * 1024;

    /// <summary>A key that a read visits.</summary>
    public const int KeyCost = 32;

    public const long ShareMin = 16 * CallCost;

    public const long ShareAtFirst = 128 * CallCost;

    /// <summary>Calls of <see cref="TurnKind.Relief"/> that one caller may run beside its share.</summary>
    public const int RelievedMax = 16;

    /// <summary>On a saturated member, a call that has waited this long is refused.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(3);

    /// <summary>How long a caller counts as active after its last call, and the member as saturated after the last slow one.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromSeconds(5);

    private const long Unlimited = long.MaxValue;
    private const int SmallCost = 4 * CallCost;

    // So many small calls run whatever else their caller does: its locks must not wait for its own long list.
    private const int SmallCallsMin = 4;

    // A caller is light if the heaviest asks for this many times as much.
    private const int LightFactor = 4;

    // Beside even one other writer, a write in a cluster waits for up to three syncs. The fourth is a margin.
    private const int SyncsPerWriteMax = 4;

    private static readonly TimeSpan Jitter = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(1);

    private readonly HashSet<string> _localUsers = new(StringComparer.Ordinal);

    // The average latency of a small write on the idle member, which depends on its disks and network.
    private TimeSpan _unloaded = Jitter;

    // What the member is slower than that whatever its load, as on a failing disk.
    private TimeSpan _excess;
    private TimeSpan _sync;
    private long _runningCost;
    private long? _slowAt;
    private long? _slowAtFloorSince;
    private long? _remoteWriterAt;

    // Of all callers, since the last tick.
    private (int Timed, int Slow) _writes;

    public long Share { get; private set; } = Unlimited;

    /// <summary>Whether a light caller has recently been slow beside a heavy one.</summary>
    public bool IsSaturated { get; private set; }

    private TimeSpan SlowFrom => TimeSpan.FromTicks(Math.Max(2 * (_unloaded + _excess).Ticks, SyncsPerWriteMax * _sync.Ticks)) + Jitter;

    // A member that holds a flood back looks idle, while its writes still queue behind those of other members. That is not its usual latency.
    private bool IsDraining => IsSaturated && (_slowAtFloorSince is not { } since || clock.GetElapsedTime(since) < DrainTime);

    /// <summary>Starts a call of <see cref="TurnKind.Relief"/> beside its caller's share, if there is room.</summary>
    public static bool TryRelieve(Reservation call, CallerTurns caller)
    {
        if (caller.Relieved >= RelievedMax)
            return false;

        caller.Relieved++;
        call.Turn.Kind = TurnKind.Relief;
        return true;
    }

    /// <returns>Null if the call may run now. Otherwise it completes with whether the call may run.</returns>
    public Task<bool>? Take(Reservation call, CallerTurns caller, TurnKind kind, long cost)
    {
        (call.Turn.Kind, call.Turn.Cost) = (kind, cost);
        caller.PeakDemand = Math.Max(caller.PeakDemand, caller.RunningCost + caller.WaitingCost + cost);
        if ((caller.WaitingCost == 0 && Fits(caller, cost)) || (cost <= SmallCost && caller.RunningSmall < SmallCallsMin))
        {
            Start(ref call.Turn, caller);
            return null;
        }

        TaskCompletionSource<bool> started = TaskSource.New<bool>();
        (call.Turn.Waiting, call.Turn.Since) = (caller.Waiting.AddLast((call, started)), clock.GetTimestamp());
        caller.WaitingCost += cost;
        caller.Waits++;
        return started.Task;
    }

    /// <summary>Ends a call's turn or its wait, and starts those that fit now.</summary>
    public void End(Reservation call, CallerTurns caller)
    {
        if (call.Turn.Waiting is not null)
        {
            Dequeue(call, caller).SetResult(false);
        }
        else if (call.Turn.Kind == TurnKind.Relief)
        {
            caller.Relieved--;
        }
        else
        {
            caller.RunningCost -= call.Turn.Cost;
            caller.RunningSmall -= call.Turn.Cost <= SmallCost ? 1 : 0;
            _runningCost -= call.Turn.Cost;

            // A long response takes as long as its client likes.
            if (call.Turn.Since is { } began && call[Use.Response] + call[Use.Unsent] <= ShareMin && !call.PinsFiles)
                Time(call.Turn, caller, clock.GetElapsedTime(began));
        }

        call.Turn = default;
        StartWaiting(caller);
    }

    /// <summary>Adjusts the share, and refuses calls that have waited too long.</summary>
    public void Tick(List<Caller> callers)
    {
        long now = clock.GetTimestamp();
        _sync = syncs.Usual;
        Load load = Measure(callers, now);
        bool isSlow = load.Active > 1 && load.Slow > 0 && load.Slow * 4 >= load.Timed;
        _slowAt = isSlow ? now : _slowAt;
        IsSaturated = load.Active > 1 && IsRecent(_slowAt, now);
        LearnAtFloor(load, isSlow, now);
        Share = load.Active > 1 ? NextShare(load, isSlow) : Unlimited;
        foreach (Caller each in callers)
        {
            CallerTurns caller = each.Turns;
            StartWaiting(caller);
            while (IsSaturated && caller.Waiting.First?.Value.Call is { } oldest && clock.GetElapsedTime(oldest.Turn.Since!.Value, now) >= WaitMax)
                End(oldest, caller);

            (caller.PeakRunningCost, caller.PeakDemand) = (caller.RunningCost, caller.RunningCost + caller.WaitingCost);
            (caller.Timed, caller.Slow) = (0, 0);
        }
    }

    private static TaskCompletionSource<bool> Dequeue(Reservation call, CallerTurns caller)
    {
        TaskCompletionSource<bool> started = call.Turn.Waiting!.Value.Started;
        caller.Waiting.Remove(call.Turn.Waiting);
        caller.WaitingCost -= call.Turn.Cost;
        call.Turn.Waiting = null;
        return started;
    }

    private bool Fits(CallerTurns caller, long cost) => caller.RunningCost == 0 || cost <= Share - caller.RunningCost;

    private bool IsRecent(long? at, long now) => at is { } then && clock.GetElapsedTime(then, now) < Memory;

    private void Start(ref Turn turn, CallerTurns caller)
    {
        turn.IsUnloaded = turn.Kind == TurnKind.Write && _runningCost < ShareMin;
        turn.Since = (turn.Cost <= SmallCost || turn.Kind == TurnKind.Write) && (turn.IsUnloaded || Share != Unlimited)
            ? clock.GetTimestamp()
            : null;
        _runningCost += turn.Cost;
        caller.RunningCost += turn.Cost;
        caller.RunningSmall += turn.Cost <= SmallCost ? 1 : 0;
        caller.PeakRunningCost = Math.Max(caller.PeakRunningCost, caller.RunningCost);
    }

    private void StartWaiting(CallerTurns caller)
    {
        while (caller.WaitingCost > 0 && caller.Waiting.First!.Value.Call is var next && Fits(caller, next.Turn.Cost))
        {
            TaskCompletionSource<bool> started = Dequeue(next, caller);
            Start(ref next.Turn, caller);
            started.SetResult(true);
        }
    }

    private void Time(in Turn turn, CallerTurns caller, TimeSpan took)
    {
        // A very large write takes longer on an idle member too.
        if (turn.Kind == TurnKind.Write)
            _writes = (_writes.Timed + 1, _writes.Slow + (took > SlowFrom * (1 + (turn.Cost / ShareMin)) ? 1 : 0));
        if (turn.Cost > SmallCost)
            return;

        caller.Timed++;
        caller.Slow += took > SlowFrom ? 1 : 0;
        if (turn.Kind == TurnKind.Write && took < SlowFrom / 4)
            _excess -= _excess / 64;

        // An election must not pass for the usual latency. Nor must the first call of a burst, which waits for the rest.
        if (turn.IsUnloaded && _runningCost < 2 * ShareMin && !IsDraining)
            _unloaded += TimeSpan.FromTicks((Math.Min(took.Ticks, 2 * SlowFrom.Ticks) - _unloaded.Ticks) / 16);
    }

    // A member that is never idle, or serves only reads, has no usual latency to learn from. If calls stay slow although the heavy callers run
    // next to nothing, they are not the cause, and must not be held back for good.
    private void LearnAtFloor(in Load load, bool isSlow, long now)
    {
        if (load.Active > 1 && load.Timed == 0)
            return;

        _slowAtFloorSince = isSlow && load.Running <= 2 * ShareMin ? _slowAtFloorSince ?? now : null;
        if (_slowAtFloorSince is not null && !IsRecent(_slowAtFloorSince, now))
            _excess += SlowFrom / 8;
    }

    private Load Measure(List<Caller> callers, long now)
    {
        Load load = default;
        _localUsers.Clear();
        foreach (Caller each in callers)
        {
            CallerTurns caller = each.Turns;
            caller.ActiveAt = caller.PeakDemand > 0 ? now : caller.ActiveAt;
            load.Active += IsRecent(caller.ActiveAt, now) ? 1 : 0;
            load.Demand = Math.Max(load.Demand, caller.PeakDemand);
            load.Running = Math.Max(load.Running, caller.PeakRunningCost);
            if (each.IsUser && IsRecent(caller.ActiveAt, now))
                _localUsers.Add(each.Name);
        }

        foreach (Caller each in callers)
        {
            if (load.Demand > ShareMin && each.Turns is { Timed: > 0 } light && light.PeakDemand * LightFactor <= load.Demand)
                (load.Timed, load.Slow, load.LightDemand) = (load.Timed + light.Timed, load.Slow + light.Slow, Math.Max(load.LightDemand, light.PeakDemand));
        }

        return WithRemoteWriters(load, now);
    }

    // A light user's write through another member has taken about as long as the writes that ran here.
    private Load WithRemoteWriters(Load load, long now)
    {
        (long local, long? remote) = writers.Tick(_localUsers);
        _remoteWriterAt = remote is null ? _remoteWriterAt : now;
        load.Active += IsRecent(_remoteWriterAt, now) ? 1 : 0;
        if (load.Timed == 0 && load.Demand > ShareMin && remote * LightFactor <= local)
            (load.Timed, load.Slow) = _writes;

        _writes = default;
        return load;
    }

    private long NextShare(in Load load, bool isSlow)
    {
        if (isSlow)
            return Math.Max(Math.Min(Share, Math.Max(Math.Min(Share, load.Running) / 2, load.LightDemand)), ShareMin);

        // Without news from a light caller, a saturated member probes carefully.
        long share = Math.Min(Share, Unlimited / 2);
        long grown = share + (!IsSaturated ? share : load.Timed > 0 ? share / 8 : share / 32);

        // A share that nobody uses is untested, and would let the next flood in whole.
        return Math.Min(grown, Math.Max(2 * Math.Max(load.Running, Math.Min(load.Demand, share)), ShareAtFirst));
    }

    /// <summary>The last tick: the peaks of the heaviest caller, and the calls of the light ones.</summary>
    private record struct Load(int Active, long Demand, long Running, long LightDemand, int Timed, int Slow);
}
