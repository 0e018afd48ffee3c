namespace Etcd.Configuration.Rollouts.Driver;

/// <summary>
/// Decides whether one service's canaries fail more calls because of the candidate. They must be worse than their own past, so that a known
/// fault blocks no fix, and worse than the controls, so that a shared outage is not blamed on it.
/// </summary>
/// <param name="failuresMin">Fewer failures than this are not significant, unless they are most of the calls.</param>
internal sealed class SignalJudge(int failuresMin = SignalJudge.FailuresMin)
{
    // The G statistic for p of about 0.00005: the test is repeated every second.
    private const double Significance = 15;
    private const double RatioMin = 1.5;
    private const double ExcessMin = 0.01;
    private const int FailuresMin = 3;

    // Failures come in bursts, so one bad moment aborts nothing by itself.
    private const int StrikesMax = 3;

    // Successes that a small reference is assumed to have had.
    private const int ReferenceMin = 20;

    // A healthy window forgives a strike. It then starts anew, so that it does not dilute a fault that begins late.
    private const int WindowCallsMin = 100;
    private const int WindowSamplesMax = 20;

    private (Calls Canaries, Calls Controls) _stage;
    private (Calls Canaries, Calls Controls, int Samples) _window;
    private Calls _worstSample;
    private int _strikes;

    public Calls Canaries => _stage.Canaries;

    /// <summary>Adds the calls since the previous sample.</summary>
    /// <returns>The evidence, if it suffices to abort now.</returns>
    public string? Add(Calls canaries, Calls controls, Calls before)
    {
        _stage = (_stage.Canaries + canaries, _stage.Controls + controls);
        _worstSample = canaries.Failed > _worstSample.Failed ? canaries : _worstSample;
        _window = (_window.Canaries + canaries, _window.Controls + controls, _window.Samples + 1);
        if (IsWorse(_window.Canaries, _window.Controls, before))
            (_strikes, _window) = (_strikes + 1, default);
        else if (_window.Samples >= WindowSamplesMax && _window.Canaries.Total >= WindowCallsMin)
            (_strikes, _window) = (Math.Max(0, _strikes - 1), default);
        return _strikes >= StrikesMax ? Evidence(before) : null;
    }

    /// <returns>The evidence, if the stage as a whole was worse, even without its worst moment, unless that was nearly all of it.</returns>
    public string? Conclude(Calls before) =>
        IsWorse(_stage.Canaries - _worstSample is { Total: >= ReferenceMin } rest ? rest : _stage.Canaries, _stage.Controls, before) ? Evidence(before) : null;

    private bool IsWorse(Calls canaries, Calls controls, Calls before)
    {
        Calls reference = before + controls;
        reference = reference with { Total = Math.Max(reference.Total, ReferenceMin) };
        // Near 100%, a ratio is out of reach; there the successes must halve.
        double usual = Math.Max(before.FailureRate, controls.FailureRate);
        return canaries.Failed >= (canaries.FailureRate >= 0.5 ? FailuresMin : failuresMin)
            && canaries.FailureRate >= Math.Min(RatioMin * usual, (1 + usual) / 2) + ExcessMin
            && 2 * (LogLikelihood(canaries) + LogLikelihood(reference) - LogLikelihood(canaries + reference)) >= Significance;
    }

    private static double LogLikelihood(Calls calls) => Term(calls.Failed, calls.Total) + Term(calls.Total - calls.Failed, calls.Total);

    private static double Term(long count, long total) => count <= 0 ? 0 : count * Math.Log((double)count / total);

    private string Evidence(Calls before) =>
        $"{_stage.Canaries} failed with the candidate, against {before} before" + (_stage.Controls.Total == 0 ? "" : $" and {_stage.Controls} on unchanged instances");
}
