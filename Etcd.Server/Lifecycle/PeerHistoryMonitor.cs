namespace Etcd.Server.Lifecycle;

/// <summary>
/// While a member runs, compares its history with its peers' histories, and lets it serve once the archive allows that. Never throws.
/// </summary>
internal sealed class PeerHistoryMonitor(LifecycleDependencies dependencies, ProcessStatus status, ServerMember member)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StartInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Runs two separate loops, because a silent peer delays a comparison by seconds.</summary>
    public Task RunAsync(CancellationToken end)
    {
        var survey = new PeerFactsCollector(dependencies, status, end);
        return Task.WhenAll(
            RepeatAsync(() => CompareAsync(survey), static () => true, Interval, end),
            RepeatAsync(() => ReleaseAsync(survey), () => member.AwaitsArchive, StartInterval, end));
    }

    private async Task RepeatAsync(Func<Task> work, Func<bool> isNeeded, TimeSpan interval, CancellationToken end)
    {
        while (!end.IsCancellationRequested && isNeeded())
        {
            try
            {
                await work();
            }
            catch (Exception e)
            {
                // A malformed report must stop neither the member nor this monitor.
                if (!end.IsCancellationRequested)
                    LifecycleLogMessages.SurveyFailed(dependencies.Log, e);
            }

            await Task.Delay(interval, dependencies.Clock, end)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private async Task CompareAsync(PeerFactsCollector survey)
    {
        OpenedDataFacts facts = await survey.WhileRunningAsync(member);
        LifecycleDecision lifecycleDecision = dependencies.Decide(facts);
        if (!member.ContinuesAfter(lifecycleDecision))
            return;

        foreach (ProbeResult rival in lifecycleDecision.ConflictingPeers.Where(rival => !member.Rivals.Contains(rival.Urls[0])))
            LifecycleLogMessages.Rival(dependencies.Log, OperatorAdvice.ForRival(dependencies.Options, facts.Own, rival));

        member.Rivals = [.. lifecycleDecision.ConflictingPeers.Select(static rival => rival.Urls[0])];
    }

    private async Task ReleaseAsync(PeerFactsCollector survey)
    {
        LifecycleDecision lifecycleDecision = dependencies.Decide(await survey.BeforeServingAsync(member));
        if (member.ContinuesAfter(lifecycleDecision) && lifecycleDecision.Step == LifecycleStep.Resume)
            member.EndArchiveCheck();
    }
}
