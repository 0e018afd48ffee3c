using Etcd.Server.Membership;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// While a member runs, periodically compares its history with its peers' histories, and records its contacts with them. Never
/// throws.
/// </summary>
internal sealed class PeerWatch(LifecycleParts parts, ProcessStatus status, EtcdMember member)
{
    private const int NotesPerSync = 10;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Runs the comparison and the recording in separate loops, because a silent peer delays a comparison by seconds.
    /// </summary>
    public Task RunAsync(CancellationToken end)
    {
        var survey = new PeerSurvey(parts, status, end);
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
                    LifecycleLog.SurveyFailed(parts.Log, e);
            }

            await Task.Delay(Interval, parts.Clock, end)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private async Task CompareAsync(PeerSurvey survey)
    {
        OpenFacts facts = await survey.WhileRunningAsync(member);
        member.NotePeersServed(facts.Witnesses().SelectMany(static peer => peer.Contacts?.Values ?? []).DefaultIfEmpty().Max());
        Decision decision = parts.Decide(facts);
        if (!member.ContinuesAfter(decision))
            return;

        foreach (Sighting rival in decision.Rivals.Where(rival => !member.Rivals.Contains(rival.Urls[0])))
            LifecycleLog.Rival(parts.Log, Advice.ForRival(parts.Options, facts.Own, rival));

        member.Rivals = [.. decision.Rivals.Select(static rival => rival.Urls[0])];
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
            parts.Clock.GetUtcNow(),
            syncs);
        if (syncs)
            await LongWork.RunAsync(Note, CancellationToken.None);
        else
            Note();
    }
}
