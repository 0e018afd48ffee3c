using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>Something that keeps a stage from passing, and ends the rollout if it lasts.</summary>
/// <param name="Text">What was seen.</param>
/// <param name="Effect">The expected effect that would accept it; null for none.</param>
/// <param name="IsAttributed">Whether the candidate is its likely cause.</param>
internal sealed record Doubt(string Text, string? Effect = null, bool IsAttributed = false);

/// <summary>
/// Finds what has become worse in one signal since the rollout began, on any instance. That the unchanged ones fail too is no excuse: a
/// candidate can lock an account or overload a database for all.
/// </summary>
internal sealed class SignalTrend(Signal signal)
{
    private const int BaselineMin = 5;
    private const double Jump = 0.1;
    private const double ErrorJump = 0.02;

    // Among few calls, nothing is significant. This share of errors still needs an explanation.
    private const double QuietJump = 0.2;
    private const double QuietSymptomJump = 0.8;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(5);

    private readonly Queue<(TimeSpan At, Calls Canaries, Calls Controls)> _recent = new();
    private readonly Sum _canaries = new();
    private readonly Sum _controls = new();

    public Calls Canaries => _canaries.All;

    /// <summary>Whether the last <see cref="Find"/> had calls with the candidate, and too few without it.</summary>
    public bool LacksReference { get; private set; }

    /// <summary>Adds the calls since the previous sample.</summary>
    public void Add(TimeSpan now, Calls canaries, Calls controls)
    {
        _canaries.Add(canaries);
        _controls.Add(controls);
        _recent.Enqueue((now, canaries, controls));
        while (now - _recent.Peek().At >= Window)
            _recent.Dequeue();
    }

    /// <param name="subject">Whose calls these are.</param>
    /// <param name="before">The calls of the canaries and of the controls before the rollout.</param>
    /// <param name="hasBaked">Whether the stage is about to end, so that it is also judged as a whole.</param>
    /// <param name="repaired">The share of requests that no longer fail. The past does not tell what is normal for those.</param>
    public Doubt? Find(string subject, (Calls Canaries, Calls Controls) before, bool hasBaked, double repaired)
    {
        Calls all = before.Canaries + before.Controls;
        bool isKnown = all.Total >= BaselineMin;
        LacksReference = _canaries.All.Total > 0 && (all + _controls.All).Total < BaselineMin;
        return Compare(Calls.Sum(_recent.Select(static s => s.Canaries)), Calls.Sum(_recent.Select(static s => s.Controls)), signal.IsError ? ErrorJump : Jump, isFinal: false)
            ?? Compare(_canaries.WithoutSpikes, _controls.WithoutSpikes, hasBaked ? Jump : 0.5, hasBaked);

        Doubt? Compare(Calls canaries, Calls controls, double jump, bool isFinal)
        {
            // Without a past, the controls tell what is normal, unless they look harmed too. Without those either, only errors are never normal.
            Calls reference = isKnown || signal.IsError || (!signal.NeedsBaseline && _controls.All.FailureRate >= 0.5) ? all : all + _controls.All;
            if (reference.Total < BaselineMin && !signal.IsError)
                jump = signal.NeedsBaseline ? double.PositiveInfinity : 0.5;
            else if (!isKnown && signal.Effect == Signal.Latency)
                jump = 0.5;
            jump += signal.IsError ? 0 : repaired;

            bool IsNew(Calls now, Calls own) => Math.Max(own.FailureRate, reference.FailureRate) is var usual
                && ((now.Exceeds(usual, 2, jump) && now.Failed >= (signal.IsTraffic ? 3 : 5) && now.DiffersFrom(reference))
                    || (isFinal && (signal.IsTraffic ? now.Exceeds(usual, 2, QuietJump) : now.Failed >= 3 && now.Exceeds(usual, 2, Math.Max(jump, QuietSymptomJump)))));

            // The baseline spans a minute, so it understates a fault that began just before its fix.
            bool helps = controls.Exceeds(canaries.FailureRate, 1.5, 0.01) && canaries.Total > 0;
            bool isWorse = IsNew(canaries, before.Canaries)
                ? !(helps && controls.DiffersFrom(canaries) && (!isKnown || all.FailureRate >= Math.Max(0.01, canaries.FailureRate / 10)))
                : isKnown && IsNew(controls, before.Controls) && !(helps && all.FailureRate >= canaries.FailureRate + 0.01);
            return !isWorse ? null : new Doubt(
                $"{signal.Title} of {subject}: {canaries} {signal.Verb} with the candidate, against {all} before{(controls.Total == 0 ? "" : $" and {controls} on unchanged instances")}.",
                signal.Effect,
                canaries.Exceeds(controls.FailureRate, 2, Jump) && canaries.DiffersFrom(all + controls));
        }
    }

    private sealed class Sum
    {
        private const int SpikesMax = 30;

        private readonly List<Calls> _worst = [];
        private int _samples;

        public Calls All { get; private set; }

        /// <summary>Leaves out the worst eighth of the samples that had calls.</summary>
        public Calls WithoutSpikes => All - Calls.Sum(_worst.Take(_samples / 8));

        public void Add(Calls calls)
        {
            (All, _samples) = (All + calls, _samples + (calls.Total > 0 ? 1 : 0));
            if (calls.Failed > 0)
                _worst.Insert(_worst.FindLastIndex(worse => worse.Failed >= calls.Failed) + 1, calls);
            if (_worst.Count > SpikesMax)
                _worst.RemoveAt(SpikesMax);
        }
    }
}
