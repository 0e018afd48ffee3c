namespace Etcd.Server.Admission;

/// <summary>What a member has seen in a period: the peak costs of its heaviest caller, and the calls of the light ones.</summary>
/// <param name="Demand">The heaviest caller's running and waiting calls together.</param>
/// <param name="Running">Its running calls.</param>
/// <param name="LightDemand">The largest demand of a light caller.</param>
/// <param name="Reads">The light callers' reads.</param>
/// <param name="Writes">Their writes, which can be slower than reads whatever the load.</param>
internal record struct CallerLoad(long Demand, long Running, long LightDemand, LatencyMean Reads, LatencyMean Writes)
{
    public readonly LatencyMean Slower => Writes.Value > Reads.Value ? Writes : Reads;

    public readonly CallerLoad With(in CallerLoad other) => new(
        Math.Max(Demand, other.Demand), Math.Max(Running, other.Running), Math.Max(LightDemand, other.LightDemand),
        Reads + other.Reads, Writes + other.Writes);
}

/// <summary>
/// Decides the <see cref="Share"/> of <see cref="Turns"/>. Latency alone does not show whether a heavy caller or a slow disk causes it, so this
/// tries it out: it cuts the share to the minimum for a second or two, and holds callers back only if that has made the light ones much faster.
/// It judges by rounds of at least half a second. Guarded by the lock of <see cref="AdmissionControl"/>.
/// </summary>
internal sealed class ShareController(TimeProvider clock)
{
    public const long Unlimited = long.MaxValue;

    /// <summary>Added to every latency, because smaller differences are noise.</summary>
    public static readonly TimeSpan Jitter = TimeSpan.FromMilliseconds(1);

    // Holding back must halve the latency. A trial must cut it to a third, which leaves room for a share above the minimum.
    private const double GainMin = 2;
    private const double TrialGainMin = 3;

    // A trial is worth its cost at this multiple of the best known latency.
    private const double SlowFactor = 4;

    private static readonly TimeSpan RoundMin = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RoundMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan VerdictPeriod = TimeSpan.FromMinutes(1);

    // How long holding back may continue without helping. Another member needs that long to notice the flood and join in.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private readonly long _origin = clock.GetTimestamp();

    private Phase _phase;
    private TimeSpan _phaseBegan;
    private CallerLoad _round;
    private TimeSpan _roundBegan;

    // One slow round may be a hiccup, so a trial usually takes two.
    private LatencyMean? _slowRound;
    private bool _wasLastCallSlow;
    private TimeSpan _helpedAt;

    // The average latency of a small write on the idle member, which depends on its disks and network.
    private TimeSpan _unloaded = Jitter;

    // The latency in the last trial, which holding back cannot beat.
    private TimeSpan _floor;
    private TimeSpan _verdictExpires;

    // What the last trial is compared with.
    private (bool IsOfWrites, TimeSpan Latency, long Share, long Running) _before;

    private enum Phase
    {
        /// <summary>The share doubles at each tick until everything fits, and stands still while light callers are slow.</summary>
        Open,

        /// <summary>The share is at its minimum.</summary>
        Trial,

        /// <summary>The share is as large as the light callers' gain allows.</summary>
        Holding,
    }

    /// <summary>The cost of the calls that each caller may run at once.</summary>
    public long Share { get; private set; } = Unlimited;

    /// <summary>Whether callers are held back because a trial has shown that it helps.</summary>
    public bool IsHolding => _phase == Phase.Holding;

    /// <summary>How long it has held callers back; zero unless its verdict stands, and the last round has borne it out.</summary>
    public TimeSpan HelpedFor => IsHolding && _helpedAt == _roundBegan && Now < _verdictExpires ? Now - _phaseBegan : TimeSpan.Zero;

    private TimeSpan Now => clock.GetElapsedTime(_origin);

    private TimeSpan Best => Max(_floor, _unloaded);

    // Reads in a trial must not be compared with writes before it.
    private LatencyMean Judged => _phase == Phase.Open ? _round.Slower : _before.IsOfWrites ? _round.Writes : _round.Reads;

    private long Minimum => Math.Max(Turns.ShareMin, _round.LightDemand);

    /// <summary>Notes the latency of a small write on a nearly idle member.</summary>
    public void NoteUnloaded(TimeSpan latency)
    {
        // A member that holds a flood back only looks idle. Nor must an election pass for the usual latency.
        if (_phase == Phase.Open)
            _unloaded += (Min(latency, SlowFactor * _unloaded) - _unloaded) / 16;
    }

    /// <summary>Takes the place of <see cref="Tick"/> while there is only one caller.</summary>
    public void Lift()
    {
        // Only the floor of a failed trial outlasts its load, so that writers who come in bursts do not pay for a trial each time.
        _floor = _phase == Phase.Open ? _floor : TimeSpan.Zero;
        Enter(Phase.Open, Unlimited);
    }

    /// <param name="load">Since the last tick.</param>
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
            Share = Math.Max(2 * load.Demand, Turns.ShareAtFirst);
        else if (!_wasLastCallSlow && _slowRound is null)
            Share = Math.Max(Share, 2 * Math.Min(load.Demand, Share));
    }

    private void EndOpenRound(TimeSpan latency)
    {
        // A share that nobody uses would let the next flood in whole. A tick is too short to tell, because group commit ends calls in batches.
        Share = Math.Max(Math.Min(Share, 2 * _round.Demand), Turns.ShareAtFirst);
        _wasLastCallSlow &= latency > TimeSpan.Zero;

        // Another member's trial may have shortened the second round, and needs this one's to succeed. A very slow round needs no second.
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
        if (Now - _phaseBegan < (2 * RoundMin) + Min(_before.Latency + latency, 2 * Turns.WaitMax))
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
        _verdictExpires = Now + Patience;
        Enter(Phase.Holding, Math.Max(Minimum, (long)(_before.Running * (_floor / _before.Latency))));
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
        if (Now - _helpedAt >= Patience)
        {
            // While the load lasts, the floor spares it a trial that would fail.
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

    // A flood through several members yields only if they all hold it back. So verdicts expire at a full minute of the wall clock, and the
    // members' next trials coincide. With skewed clocks those fail, and nobody is held back.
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
