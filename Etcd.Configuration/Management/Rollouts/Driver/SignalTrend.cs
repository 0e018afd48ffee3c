using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>
/// Detects that one signal has become worse since the rollout began, on any instance. Failures on unchanged instances
/// count too, because a candidate can lock an account or overload a database for everyone.
/// </summary>
internal sealed class SignalTrend(Signal signal)
{
    private const int BaselineMin = 5;
    private const double Jump = 0.1;
    private const double ErrorJump = 0.02;
    private const double LargeJump = 0.5;

    // With few calls, no difference is statistically significant. Jumps of these sizes still keep a stage from passing.
    private const double QuietJump = 0.2;
    private const double QuietSymptomJump = 0.8;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(5);

    private readonly Queue<(TimeSpan At, CallCounts Canaries, CallCounts Controls)> _recent = new();
    private readonly CallTotals _canaries = new();
    private readonly CallTotals _controls = new();

    public CallCounts Canaries => _canaries.All;

    /// <summary>Whether the last <see cref="FindDoubt"/> saw calls with the candidate, but too few without it.</summary>
    public bool LacksReference { get; private set; }

    /// <summary>Adds the calls since the previous sample.</summary>
    public void Add(TimeSpan now, CallCounts canaries, CallCounts controls)
    {
        _canaries.Add(canaries);
        _controls.Add(controls);
        _recent.Enqueue((now, canaries, controls));
        while (now - _recent.Peek().At >= Window)
            _recent.Dequeue();
    }

    /// <summary>Looks for a jump in the last few seconds, and then for one in the whole stage.</summary>
    /// <param name="subject">The name for the canaries in messages.</param>
    /// <param name="before">The calls of the canaries and of the controls before the rollout.</param>
    /// <param name="hasBaked">Whether the stage is about to end, so that a smaller jump counts.</param>
    /// <param name="fixedShare">The share of requests that no longer fail. There is no baseline for those.</param>
    public Doubt? FindDoubt(string subject, (CallCounts Canaries, CallCounts Controls) before, bool hasBaked, double fixedShare)
    {
        var baseline = new Baseline(before.Canaries, before.Controls);
        LacksReference = _canaries.All.Total > 0 && (baseline.All + _controls.All).Total < BaselineMin;

        var recentCanaries = CallCounts.Sum(_recent.Select(static sample => sample.Canaries));
        var recentControls = CallCounts.Sum(_recent.Select(static sample => sample.Controls));
        return Compare(recentCanaries, recentControls, signal.IsError ? ErrorJump : Jump, isFinal: false)
            ?? Compare(_canaries.WithoutSpikes, _controls.WithoutSpikes, hasBaked ? Jump : LargeJump, hasBaked);

        Doubt? Compare(CallCounts canaries, CallCounts controls, double jump, bool isFinal) =>
            IsWorse(canaries, controls, baseline, ThresholdFor(baseline, jump, fixedShare, isFinal))
                ? CreateDoubt(subject, canaries, controls, baseline.All)
                : null;
    }

    private Threshold ThresholdFor(Baseline baseline, double jump, double fixedShare, bool isFinal)
    {
        if (!baseline.IsKnown && signal.Effect == Signal.Latency)
            jump = LargeJump;

        // Errors are never normal, so they need no reference.
        if (signal.IsError)
            return new(baseline.All, jump, isFinal);

        // Without a baseline, the controls show what is normal, unless they seem to be affected too.
        bool areControlsAffected = !signal.NeedsBaseline && _controls.All.FailureRate >= 0.5;
        CallCounts reference = baseline.IsKnown || areControlsAffected ? baseline.All : baseline.All + _controls.All;
        if (reference.Total < BaselineMin)
            jump = signal.NeedsBaseline ? double.PositiveInfinity : LargeJump;
        return new(reference, jump + fixedShare, isFinal);
    }

    private bool IsWorse(CallCounts canaries, CallCounts controls, Baseline baseline, Threshold threshold)
    {
        // The baseline spans a minute, so it understates a fault that began just before its fix. That fault must not
        // block the fix, which shows in canaries that do better than the controls.
        bool doCanariesBetter = canaries.Total > 0 && controls.Exceeds(canaries.FailureRate, 1.5, 0.01);
        double pastRate = baseline.All.FailureRate;
        if (HasJumped(canaries, baseline.Canaries, threshold))
        {
            bool mayPredateRollout = !baseline.IsKnown || pastRate >= Math.Max(0.01, canaries.FailureRate / 10);
            bool isPartialFix = doCanariesBetter && controls.DiffersFrom(canaries) && mayPredateRollout;
            return !isPartialFix;
        }

        bool isFix = doCanariesBetter && pastRate >= canaries.FailureRate + 0.01;
        return baseline.IsKnown && HasJumped(controls, baseline.Controls, threshold) && !isFix;
    }

    private bool HasJumped(CallCounts now, CallCounts before, Threshold threshold)
    {
        double usual = Math.Max(before.FailureRate, threshold.Reference.FailureRate);
        bool hasEnoughFailures = now.Failed >= (signal.IsTraffic ? 3 : 5);
        if (hasEnoughFailures && now.Exceeds(usual, 2, threshold.Jump) && now.DiffersFrom(threshold.Reference))
            return true;
        if (!threshold.IsFinal)
            return false;

        return signal.IsTraffic
            ? now.Exceeds(usual, 2, QuietJump)
            : now.Failed >= 3 && now.Exceeds(usual, 2, Math.Max(threshold.Jump, QuietSymptomJump));
    }

    private Doubt CreateDoubt(string subject, CallCounts canaries, CallCounts controls, CallCounts before)
    {
        string unchanged = controls.Total == 0 ? "" : $" and {controls} on unchanged instances";
        string evidence = $"{canaries} {signal.Verb} with the candidate, against {before} before{unchanged}";
        bool isAttributed = canaries.Exceeds(controls.FailureRate, 2, Jump) && canaries.DiffersFrom(before + controls);
        return new Doubt($"{signal.Title} of {subject}: {evidence}.", signal.Effect, isAttributed);
    }

    /// <summary>The calls before the rollout.</summary>
    private readonly record struct Baseline(CallCounts Canaries, CallCounts Controls)
    {
        public CallCounts All => Canaries + Controls;

        public bool IsKnown => All.Total >= BaselineMin;
    }

    /// <param name="Reference">The calls that show what is normal.</param>
    /// <param name="Jump">The margin by which the failure rate must exceed twice the normal one.</param>
    /// <param name="IsFinal">Whether a large jump counts even if it is not statistically significant.</param>
    private readonly record struct Threshold(CallCounts Reference, double Jump, bool IsFinal);

    private sealed class CallTotals
    {
        private const int SpikesMax = 30;

        private readonly List<CallCounts> _worst = [];
        private int _samples;

        public CallCounts All { get; private set; }

        /// <summary>Leaves out the worst eighth of the samples that had calls.</summary>
        public CallCounts WithoutSpikes => All - CallCounts.Sum(_worst.Take(_samples / 8));

        public void Add(CallCounts callCounts)
        {
            (All, _samples) = (All + callCounts, _samples + (callCounts.Total > 0 ? 1 : 0));
            if (callCounts.Failed > 0)
                _worst.Insert(_worst.FindLastIndex(worse => worse.Failed >= callCounts.Failed) + 1, callCounts);
            if (_worst.Count > SpikesMax)
                _worst.RemoveAt(SpikesMax);
        }
    }
}
