using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>
/// Asks the peers whether a member without data has participated before, which would mean that it has lost its data. The member
/// waits until enough peers have responded, and until enough have recorded this start (docs/internals/raft.md, A lost disk).
/// </summary>
/// <param name="dependencies">The lifecycle's dependencies.</param>
/// <param name="self">The id under which this member would take part.</param>
/// <param name="others">The other voters.</param>
/// <param name="isNewCluster">Whether the flags describe a new cluster, so that the others may have no data either.</param>
internal sealed class FirstStartCheck(LifecycleDependencies dependencies, MemberId self, IReadOnlyList<Member> others, bool isNewCluster)
{
    /// <summary>
    /// How long empty members wait for silent peers before they start a new cluster without them. All members of a restarted
    /// cluster are usually up by then, so a member that has data can still report it.
    /// </summary>
    public static readonly TimeSpan AbsentPeerTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongPause = TimeSpan.FromMilliseconds(500);

    private readonly BootstrapArchiveProbe _archive = new(dependencies);

    /// <summary>
    /// How many peers must record a first start. Together with the member, they form a majority, so any majority of the peers
    /// includes one of them.
    /// </summary>
    public static int Witnesses(int others) => (others + 1) / 2;

    /// <summary>Waits for the decision.</summary>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Whether the member may take part under its id; if not, it has lost its data.</returns>
    public async Task<bool> MayParticipateAsync(CancellationToken cancellation)
    {
        if (others.Count == 0)
            return !isNewCluster || await AskAsync(cancellation);

        string? start = dependencies.Starts.Pending(self);
        if (start is null)
        {
            if (!await AskAsync(cancellation))
                return false;

            // From here on, a crash does not make this member ask again. The others that were empty may have data by then.
            start = dependencies.NewName();
            dependencies.Starts.Begin(self, start);
        }

        return await AnnounceAsync(start, cancellation);
    }

    private async Task<bool> AskAsync(CancellationToken cancellation)
    {
        var answers = new Dictionary<MemberId, FirstStartResponse>();
        var seenEmpty = new HashSet<MemberId>();
        var waiting = new Waiting(dependencies, self);
        string? objection = null;
        while (true)
        {
            // Ask empty peers again, because they may have started since.
            List<Task<FirstStartReply>> asked = [.. others
                .Where(o => !answers.TryGetValue(o.Id, out FirstStartResponse? last) || last.IsEmpty)
                .Select(o => AskAsync(o, "", cancellation))];
            List<FirstStartReply> missing = [];
            while (true)
            {
                // A peer that announced its first start to this member was empty at that time, and so was this member.
                int begun = answers.Count(a => !a.Value.IsEmpty && (seenEmpty.Contains(a.Key) || dependencies.Starts.Knows(a.Key)));
                // Once such a peer has data, the archive may have it too.
                objection = isNewCluster && begun == 0 ? _archive.Poll(cancellation) : null;
                bool mayBeNew = isNewCluster && objection is null && (answers.Count == others.Count || waiting.Time >= AbsentPeerTimeout);
                LifecycleStep step = dependencies.Decide(new UnusedIdFacts(others.Count, answers.Values, begun, mayBeNew)).Step;
                if (step != LifecycleStep.Wait)
                    return step != LifecycleStep.Replace;

                if (asked.Count == 0)
                    break;

                Task<FirstStartReply> next = await Task.WhenAny(asked);
                asked.Remove(next);
                FirstStartReply answer = await next;
                if (answer.Response is { } given)
                    answers[answer.From.Id] = given;

                if (answer.Response is { IsEmpty: true })
                    seenEmpty.Add(answer.From.Id);

                if (answer.Response is not { IsEmpty: false })
                    missing.Add(answer);
            }

            await waiting.PauseAsync(missing, objection ?? "a member without data votes only if the others say that it never had any", cancellation);
        }
    }

    /// <summary>Announces this start, and waits until enough peers have recorded it.</summary>
    private async Task<bool> AnnounceAsync(string start, CancellationToken cancellation)
    {
        var waiting = new Waiting(dependencies, self);
        while (true)
        {
            FirstStartReply[] answers = await Task.WhenAll(others.Select(o => AskAsync(o, start, cancellation)));
            if (answers.Any(static a => a.Response is { HasTakenPart: true }))
                return false;

            FirstStartReply[] silent = [.. answers.Where(static a => a.Response is null)];
            if (answers.Length - silent.Length >= Witnesses(others.Count))
                return true;

            await waiting.PauseAsync(silent, "others must remember the first start of this member before it votes", cancellation);
        }
    }

    private Task<FirstStartReply> AskAsync(Member other, string start, CancellationToken cancellation) =>
        FirstStartReply.GetAsync(dependencies, other, new FirstStartRequest(self, start), cancellation);

    /// <summary>Paces the requests, and logs the peers that are still awaited if the wait is long.</summary>
    private sealed class Waiting(LifecycleDependencies dependencies, MemberId self)
    {
        private readonly long _began = dependencies.Clock.GetTimestamp();
        private string _logged = "";

        public TimeSpan Time => dependencies.Clock.GetElapsedTime(_began);

        private static string NameOf(Member member) => member.Name.Length > 0 ? member.Name : member.Id.ToString();

        public Task PauseAsync(IReadOnlyList<FirstStartReply> from, string why, CancellationToken cancellation)
        {
            (string Name, string Error)[] missing = [.. from.Select(static a => (NameOf(a.From), a.Error)).Order()];
            string names = string.Join(' ', missing.Select(static m => m.Name).Append(why));
            if (Time >= QuietTime && names != _logged)
            {
                _logged = names;
                MembershipLogMessages.WaitsForFirstStart(dependencies.Log, self.ToString(), missing.Select(static m => $"{m.Name}: {m.Error}"), why);
            }

            return Task.Delay(Time < AbsentPeerTimeout ? ShortPause : LongPause, dependencies.Clock, cancellation);
        }
    }
}
