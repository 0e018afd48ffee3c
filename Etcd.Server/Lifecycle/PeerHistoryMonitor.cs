using Etcd.Server.Membership;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// While a member runs, periodically compares its history with its peers' histories, and records its contacts with them. Never
/// throws.
/// </summary>
internal sealed class PeerHistoryMonitor(LifecycleDependencies dependencies, ProcessStatus status, ServerMember member)
{
    private const int NotesPerSync = 10;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Runs the comparison and the recording in separate loops, because a silent peer delays a comparison by seconds.
    /// </summary>
    public Task RunAsync(CancellationToken end)
    {
        var survey = new PeerFactsCollector(dependencies, status, end);
        int notes = 0;
        return Task.WhenAll(RepeatAsync(() => CompareAsync(survey), end), RepeatAsync(() => NoteContactsAsync(syncs: notes++ % NotesPerSync == 0), end));
    }

    private async Task RepeatAsync(Func<Task> work, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            try
            {
                await work();
            }
            catch (Exception e)
            {
                // A malformed report must not stop the member, this monitor or the archive check.
                member.NotePeersServed(0);
                if (!end.IsCancellationRequested)
                    LifecycleLogMessages.SurveyFailed(dependencies.Log, e);
            }

            await Task.Delay(Interval, dependencies.Clock, end)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private async Task CompareAsync(PeerFactsCollector survey)
    {
        OpenedDataFacts facts = await survey.WhileRunningAsync(member);
        member.NotePeersServed(facts.Witnesses().SelectMany(static peer => peer.Contacts?.Values ?? []).DefaultIfEmpty().Max());
        LifecycleDecision lifecycleDecision = dependencies.Decide(facts);
        if (!member.ContinuesAfter(lifecycleDecision))
            return;

        foreach (ProbeResult rival in lifecycleDecision.ConflictingPeers.Where(rival => !member.Rivals.Contains(rival.Urls[0])))
            LifecycleLogMessages.Rival(dependencies.Log, OperatorAdvice.ForRival(dependencies.Options, facts.Own, rival));

        member.Rivals = [.. lifecycleDecision.ConflictingPeers.Select(static rival => rival.Urls[0])];
    }

    private async Task NoteContactsAsync(bool syncs)
    {
        // If a copy has replaced the data directory, recording contacts there would make its older data look current.
        if (member.Leader.IsNone || member.AwaitsArchive || !member.IsDirectoryInPlace())
            return;

        IReadOnlyList<Member> members = member.Members;
        void Note() => member.Contacts.Note(
            members.Where(m => m.Id == member.MemberId || member.Peers.ActiveFor(m.Id) is not null).SelectMany(static m => m.PeerUrls),
            members.Concat(status.Listed).SelectMany(static m => m.PeerUrls),
            dependencies.Clock.GetUtcNow(),
            syncs);
        if (syncs)
            await LongRunningWork.RunAsync(Note, CancellationToken.None);
        else
            Note();
    }
}
