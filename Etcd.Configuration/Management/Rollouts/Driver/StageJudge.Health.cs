using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>Judges what the instances find themselves: health checks that became worse, and symptoms.</summary>
internal sealed partial class StageJudge
{
    // A health check that fails only once or twice in a row is flapping.
    private const int UnhealthySamplesMin = 3;

    // For each provider, the number of consecutive samples in which a health check was worse than before.
    private readonly Dictionary<string, int> _unhealthySamples = [];

    private void RecordHealthChecks(RolloutReport report) => _unhealthySamples[report.Provider] =
        report.WorseChecks.Count == 0 ? 0 : _unhealthySamples.GetValueOrDefault(report.Provider) + 1;

    /// <exception cref="RolloutFailedException">Too many canaries have stayed unhealthy.</exception>
    private Doubt? JudgeHealthChecks(FleetInstance[] controls)
    {
        FleetInstance[] unhealthyControls = FindUnhealthy(controls, samplesMin: 1);
        double controlShare = controls.Length == 0 ? 0 : (double)unhealthyControls.Length / controls.Length;
        bool isSharedOutage = controlShare >= 0.5;
        if (isSharedOutage)
        {
            // These samples must not count against a canary, not even as the start of a later failure.
            foreach (FleetInstance canary in _canaries)
                _unhealthySamples.Remove(canary.Health!.Provider);
            return new Doubt($"{DescribeWorseChecks(unhealthyControls)} That is without the candidate.");
        }

        FleetInstance[] failing = FindUnhealthy(_canaries, UnhealthySamplesMin);
        if (IsSignificant(failing, controlShare))
            throw new RolloutFailedException(DescribeWorseChecks(failing), EtcdSettingsFailure.Unhealthy);
        FleetInstance[] suspect = FindUnhealthy(_canaries, samplesMin: 1);
        return IsSignificant(suspect, controlShare) ? new Doubt(DescribeWorseChecks(suspect)) : null;
    }

    private FleetInstance[] FindUnhealthy(FleetInstance[] instances, int samplesMin) =>
        [.. instances.Where(instance => _unhealthySamples.GetValueOrDefault(instance.Health!.Provider) >= samplesMin)];

    private bool IsSignificant(FleetInstance[] unhealthyCanaries, double controlShare)
    {
        if (unhealthyCanaries.Length == 0)
            return false;
        double share = (double)unhealthyCanaries.Length / _canaries.Length;
        return share >= AffectedShareMin && share > 2 * controlShare;
    }

    private static string DescribeWorseChecks(FleetInstance[] instances)
    {
        string checks = string.Join("', '", instances[0].Health!.WorseChecks);
        string others = instances.Length > 1 ? $" and {instances.Length - 1} more" : "";
        return $"The health check '{checks}' became worse on {instances[0]}{others}.";
    }

    /// <exception cref="RolloutFailedException">The application objects to the change.</exception>
    private List<Doubt> JudgeSymptoms(FleetInstance[] controls)
    {
        List<Doubt> doubts = [];
        foreach ((FleetInstance canary, Symptom symptom) in FindWidespreadSymptoms())
        {
            var doubt = new Doubt($"{symptom.Subject} of {canary}: {symptom.Evidence}.", symptom.Effect);
            if (symptom.IsObjection)
                throw FailureFor(doubt with { IsAttributed = true });

            bool affectsControls = controls.Any(control => HasSymptom(control, symptom));
            if (affectsControls)
                SharedSymptoms.Add((service, symptom.Subject, symptom.Effect));
            bool wasSharedOutage = symptom.HasEnded && SharedSymptoms.Contains((service, symptom.Subject, symptom.Effect));
            if (!wasSharedOutage)
                doubts.Add(doubt with { IsAttributed = !symptom.IsTentative && !affectsControls });
        }

        return doubts;
    }

    /// <summary>Returns one example of each symptom that enough canaries report, preferably not a tentative one.</summary>
    private IEnumerable<(FleetInstance Canary, Symptom Symptom)> FindWidespreadSymptoms() =>
        from canary in _canaries
        from symptom in canary.Health!.Symptoms ?? []
        where IsJudged(symptom)
        group (canary, symptom) by (symptom.Subject, symptom.Effect, symptom.IsObjection) into reports
        where reports.Count() >= AffectedShareMin * _canaries.Length
        select reports.MinBy(static report => report.symptom.IsTentative);

    // A tentative symptom may be a spike, so it matters only when the stage is about to pass.
    private bool IsJudged(Symptom? symptom) =>
        symptom is not null && !IsExpected(symptom.Effect) && (!symptom.IsTentative || HasBaked);

    private static bool HasSymptom(FleetInstance instance, Symptom symptom) =>
        (instance.Health!.Symptoms ?? []).Any(other => (other?.Subject, other?.Effect) == (symptom.Subject, symptom.Effect));
}
