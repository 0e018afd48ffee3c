namespace Etcd.Server.Admission;

/// <summary>The load during one period: the peak costs of the heaviest caller, and the latencies of the light callers.</summary>
/// <param name="Demand">The cost of the heaviest caller's running and waiting calls together.</param>
/// <param name="Running">The cost of its running calls.</param>
/// <param name="LightDemand">The largest demand of a light caller.</param>
/// <param name="Reads">The latency of the light callers' reads.</param>
/// <param name="Writes">The latency of their writes, which can be slower than reads regardless of the load.</param>
internal record struct CallerLoad(long Demand, long Running, long LightDemand, LatencyMean Reads, LatencyMean Writes)
{
    public readonly LatencyMean Slower => Writes.Value > Reads.Value ? Writes : Reads;

    public readonly CallerLoad With(in CallerLoad other) => new(
        Math.Max(Demand, other.Demand), Math.Max(Running, other.Running), Math.Max(LightDemand, other.LightDemand),
        Reads + other.Reads, Writes + other.Writes);
}

/// <summary>
/// Decides the <see cref="Share"/> that <see cref="FairShareLimiter"/> enforces. Latency alone does not show whether a heavy caller or a slow
/// disk is the cause, so this runs a trial: it cuts the share to the minimum for a second or two, and keeps throttling only if that
/// made the light callers much faster. It measures in rounds of at least half a second. Guarded by the lock of
/// <see cref="AdmissionControl"/>.
/// </summary>
internal sealed class ShareController(TimeProvider clock)
{
    public const long Unlimited = long.MaxValue;

    /// <summary>Added to every latency, because smaller differences are noise.</summary>
    public static readonly TimeSpan Jitter = TimeSpan.FromMilliseconds(1);

    // Throttling must halve the latency. A trial must cut it to a third, which leaves a margin for a share above the minimum.
    private const double GainMin = 2;
    private const double TrialGainMin = 3;

    // A trial is worth its cost at this multiple of the best known latency.
    private const double SlowFactor = 4;

    private static readonly TimeSpan RoundMin = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RoundMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan VerdictPeriod = TimeSpan.FromMinutes(1);

    // How long throttling may continue without helping. Another member needs that long to notice the flood and throttle it too.
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(3);

    private readonly long _origin = clock.GetTimestamp();

    private Phase _phase;
    private TimeSpan _phaseBegan;
    private CallerLoad _round;
    private TimeSpan _roundBegan;

    // One slow round may be a hiccup, so it usually takes two to start a trial.
    private LatencyMean? _slowRound;
    private bool _wasLastCallSlow;
    private TimeSpan _helpedAt;

    // The average latency of a small write on the idle member, which depends on its disks and network.
    private TimeSpan _unloaded = Jitter;

    // The latency in the last trial, which throttling cannot improve on.
    private TimeSpan _floor;
    private TimeSpan _verdictExpires;

    // The baseline that the last trial is compared with.
    private (bool IsOfWrites, TimeSpan Latency, long Share, long Running) _before;

    private enum Phase
    {
        /// <summary>The share doubles at each tick until everything fits, and stands still while light callers are slow.</summary>
        Open,

        /// <summary>The share is at its minimum.</summary>
        Trial,

        /// <summary>Heavy callers are throttled. The share is as large as possible while light callers still benefit.</summary>
        Throttling,
    }

    /// <summary>The total cost of the calls that each caller may run concurrently.</summary>
    public long Share { get; private set; } = Unlimited;

    /// <summary>Whether callers are throttled because a trial has shown that it helps.</summary>
    public bool IsThrottling => _phase == Phase.Throttling;

    /// <summary>
    /// How long callers have been throttled; zero unless the trial's verdict is unexpired and the last round confirmed it.
    /// </summary>
    public TimeSpan HelpedFor => IsThrottling && _helpedAt == _roundBegan && Now < _verdictExpires ? Now - _phaseBegan : TimeSpan.Zero;

    private TimeSpan Now => clock.GetElapsedTime(_origin);

    private TimeSpan Best => Max(_floor, _unloaded);

    // Reads in a trial must not be compared with writes before it.
    private LatencyMean Judged => _phase == Phase.Open ? _round.Slower : _before.IsOfWrites ? _round.Writes : _round.Reads;

    private long Minimum => Math.Max(FairShareLimiter.ShareMin, _round.LightDemand);

    /// <summary>Notes the latency of a small write on a nearly idle member.</summary>
    public void NoteUnloaded(TimeSpan latency)
    {
        // A member that throttles a flood only looks idle. The delay of an election must not be taken for the usual latency either.
        if (_phase == Phase.Open)
            _unloaded += (Min(latency, SlowFactor * _unloaded) - _unloaded) / 16;
    }

    /// <summary>Removes the limit. Called instead of <see cref="Tick"/> while there is only one caller.</summary>
    public void RemoveLimit()
    {
        // Only the floor of a failed trial outlasts its load, so that writers who come in bursts do not pay for a trial each time.
        _floor = _phase == Phase.Open ? _floor : TimeSpan.Zero;
        Enter(Phase.Open, Unlimited);
    }

    /// <summary>Adjusts the share.</summary>
    /// <param name="load">The load since the last tick.</param>
    public void Tick(in CallerLoad load)
    {
        _round = _round.With(load);
        if (_phase == Phase.Open)
            Ramp(load);
        else if (_phase == Phase.Trial)
            Share = Minimum;

        if (Now - _roundBegan < (Judged.Count == 0 ? RoundMax : RoundMin))
            return;

        _roundBegan = Now;
        if (_phase == Phase.Open)
            EndOpenRound(Judged.Value);
        else if (_phase == Phase.Trial)
            EndTrialRound(Judged.Count > 0 ? Judged.Value : _floor);
        else
            EndHoldingRound(Judged.Value);

        _round = default;
    }

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    private bool IsSlow(TimeSpan latency) => latency >= SlowFactor * Best;

    private void Ramp(in CallerLoad load)
    {
        _floor = Now < _verdictExpires ? _floor : TimeSpan.Zero;
        _wasLastCallSlow = load.Slower.Count > 0 ? IsSlow(load.Slower.Value) : _wasLastCallSlow;
        if (Share == Unlimited)
            Share = Math.Max(2 * load.Demand, FairShareLimiter.InitialShare);
        else if (!_wasLastCallSlow && _slowRound is null)
            Share = Math.Max(Share, 2 * Math.Min(load.Demand, Share));
    }

    private void EndOpenRound(TimeSpan latency)
    {
        // A large unused share would admit the whole next flood. A tick is too short to tell, because group commit ends calls in batches.
        Share = Math.Max(Math.Min(Share, 2 * _round.Demand), FairShareLimiter.InitialShare);
        _wasLastCallSlow &= latency > TimeSpan.Zero;

        // Another member's trial may have lowered the second round's latency, and succeeds only if this member runs a trial too.
        // A very slow round starts a trial by itself.
        if (latency < (_slowRound is null ? SlowFactor * SlowFactor : GainMin) * Best)
        {
            _slowRound = IsSlow(latency) ? Judged : null;
            return;
        }

        _before = (_round.Slower == _round.Writes, (_slowRound.GetValueOrDefault() + Judged).Value, Share, _round.Running);
        _floor = _before.Latency;
        Enter(Phase.Trial, Minimum);
    }

    private void EndTrialRound(TimeSpan latency)
    {
        // A flood that has ended by itself proves nothing, and must not shield the next one.
        if (_round.Demand <= Share)
        {
            _floor = TimeSpan.Zero;
            Enter(Phase.Open, _before.Share);
            return;
        }

        // The backlog must drain first, also that of other members, whose trials begin up to a round later. Calls that wait behind it still
        // show the latency before the trial, which may not have reached its peak when the trial began.
        if (Now - _phaseBegan < (2 * RoundMin) + Min(_before.Latency + latency, 2 * FairShareLimiter.WaitMax))
        {
            _floor = _before.Latency = Max(_before.Latency, latency);
            return;
        }

        bool isStillFalling = latency * GainMin <= _floor;
        _floor = Min(_floor, latency);
        if (isStillFalling)
            return;

        if (_floor * TrialGainMin > _before.Latency)
        {
            GiveUp();
            return;
        }

        // A stall that has passed looks like a success too, so this verdict must soon be confirmed.
        _verdictExpires = Now + GracePeriod;
        Enter(Phase.Throttling, Math.Max(Minimum, (long)(_before.Running * (_floor / _before.Latency))));
    }

    private void EndHoldingRound(TimeSpan latency)
    {
        // The same load now runs freely, and the light callers are not slow.
        if (_round.Demand <= Share && 2 * _round.Demand > _before.Running && latency > TimeSpan.Zero && !IsSlow(latency))
        {
            GiveUp();
            return;
        }

        if (Now >= _verdictExpires && IsSlow(latency))
        {
            _before.Latency = latency;
            RenewVerdict();
        }

        if (_round.Demand > Share && latency > TimeSpan.Zero && latency * GainMin <= _before.Latency)
            _helpedAt = _roundBegan;

        // An expired verdict needs new proof: the share grows until the light callers are slow again, or nobody waits.
        double factor = Now >= _verdictExpires ? 2 : Math.Clamp(Best * (TrialGainMin / GainMin) / latency, 0.5, 2);
        Share = Math.Max(Minimum, (long)(Math.Min(Share, _round.Demand) * factor));
        if (Now - _helpedAt >= GracePeriod)
        {
            // While the load lasts, keeping the floor avoids another trial that would fail.
            _floor = latency > TimeSpan.Zero ? _floor : TimeSpan.Zero;
            RenewVerdict();
            Enter(Phase.Open, Share);
        }
    }

    // The same latency must not cause another trial while the verdict lasts.
    private void GiveUp()
    {
        _floor = Max(_floor, _before.Latency / GainMin);
        RenewVerdict();
        Enter(Phase.Open, _before.Share);
    }

    // A flood through several members eases only if they all throttle it. So verdicts expire at a full minute of the wall clock, and the
    // members' next trials coincide. With skewed clocks those trials fail, and nobody is throttled.
    private void RenewVerdict()
    {
        TimeSpan least = VerdictPeriod / 2;
        _verdictExpires = Now + least + VerdictPeriod - TimeSpan.FromTicks((clock.GetUtcNow() + least).UtcTicks % VerdictPeriod.Ticks);
    }

    private void Enter(Phase phase, long share)
    {
        (_phase, Share, _round) = (phase, share, default);
        _phaseBegan = _roundBegan = _helpedAt = Now;
        (_wasLastCallSlow, _slowRound) = (false, null);
    }
}
