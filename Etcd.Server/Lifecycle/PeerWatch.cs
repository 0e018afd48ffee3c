using Etcd.Server.Membership;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle;

/// <summary>While a member runs, compares its history with those of its peers, and records whom it serves with. Never throws.</summary>
internal sealed class PeerWatch(LifecycleParts parts, ProcessStatus status, EtcdMember member)
{
    private const int NotesPerSync = 10;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>Two loops, because a silent peer delays a comparison by seconds.</summary>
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
                // A malformed report must stop neither the member, nor the watch, nor the archive's check.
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
        // A note in a copy that has replaced the directory would make its older data look current.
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
