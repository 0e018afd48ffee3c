using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>
/// Decides whether one service's canaries fail more calls because of the candidate. They must do worse than before, so
/// that an existing fault does not block its fix, and worse than the controls, so that a shared outage is not blamed on
/// the candidate.
/// </summary>
/// <param name="failuresMin">Fewer failures than this are not significant, unless they are most of the calls.</param>
internal sealed class SignalJudge(int failuresMin = SignalJudge.FailuresMin)
{
    private const double RatioMin = 1.5;
    private const double ExcessMin = 0.01;
    private const int FailuresMin = 3;

    // Failures come in bursts, so it takes several bad windows (strikes) to abort.
    private const int StrikesMax = 3;

    private const int RemainingCallsMin = 20;

    // A healthy window removes a strike. The window then restarts, so that its calls do not dilute a fault that begins
    // later.
    private const int WindowCallsMin = 100;
    private const int WindowSamplesMax = 20;
    private const int CleanWindowSamplesMax = 4;

    private (CallCounts Canaries, CallCounts Controls) _stage;
    private (CallCounts Canaries, CallCounts Controls, int Samples) _window;
    private CallCounts _worstSample;
    private int _strikes;

    /// <summary>Adds the calls since the previous sample.</summary>
    /// <returns>The evidence, if it suffices to abort now.</returns>
    public string? Add(CallCounts canaries, CallCounts controls, CallCounts before)
    {
        _stage = (_stage.Canaries + canaries, _stage.Controls + controls);
        _worstSample = canaries.Failed > _worstSample.Failed ? canaries : _worstSample;
        _window = (_window.Canaries + canaries, _window.Controls + controls, _window.Samples + 1);
        if (IsWorse(_window.Canaries, _window.Controls, before))
        {
            (_strikes, _window) = (_strikes + 1, default);
        }
        else if (_window.Canaries.Total >= WindowCallsMin
            && _window.Samples >= (IsHigher(_window.Canaries, _window.Controls, before) ? WindowSamplesMax : CleanWindowSamplesMax))
        {
            (_strikes, _window) = (Math.Max(0, _strikes - 1), default);
        }

        return _strikes >= StrikesMax ? Evidence(before) : null;
    }

    /// <returns>
    /// The evidence, if the whole stage was worse. The worst sample is ignored, unless it has nearly all of the calls.
    /// </returns>
    public string? Conclude(CallCounts before)
    {
        CallCounts remaining = _stage.Canaries - _worstSample;
        CallCounts judged = remaining.Total >= RemainingCallsMin ? remaining : _stage.Canaries;
        return IsWorse(judged, _stage.Controls, before) ? Evidence(before) : null;
    }

    private static bool IsHigher(CallCounts canaries, CallCounts controls, CallCounts before) =>
        canaries.Exceeds(Math.Max(before.FailureRate, controls.FailureRate), RatioMin, ExcessMin);

    private bool IsWorse(CallCounts canaries, CallCounts controls, CallCounts before) =>
        canaries.Failed >= (canaries.FailureRate >= 0.5 ? FailuresMin : failuresMin)
        && IsHigher(canaries, controls, before) && canaries.DiffersFrom(before + controls);

    private string Evidence(CallCounts before) =>
        $"{_stage.Canaries} failed with the candidate, against {before} before"
        + (_stage.Controls.Total == 0 ? "" : $" and {_stage.Controls} on unchanged instances");
}
