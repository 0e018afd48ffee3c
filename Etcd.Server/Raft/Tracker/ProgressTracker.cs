using Etcd.Server.Primitives;
using Etcd.Server.Raft.Quorum;

namespace Etcd.Server.Raft.Tracker;

/// <summary>The members of the current configuration with their progress, in order of id, and what a majority of the voters has reached.</summary>
/// <param name="options">Limits of the members' windows.</param>
internal sealed class ProgressTracker(RaftOptions options)
{
    private const int VotersOnStack = 16;

    private readonly List<Progress> _all = [];

    public int Count => _all.Count;

    /// <summary>The member at a position, in order of id.</summary>
    public Progress this[int place] => _all[place];

    public int Voters { get; private set; }

    /// <summary>The current configuration as a value.</summary>
    public ConfState Configuration { get; private set; } = ConfState.Empty;

    /// <summary>The member with an id, or null.</summary>
    public Progress? Find(MemberId id)
    {
        foreach (Progress member in _all)
        {
            if (member.Id == id)
                return member;
        }

        return null;
    }

    public bool IsVoter(MemberId id) => Find(id) is { IsLearner: false };

    /// <summary>Whether this member is the only voter.</summary>
    public bool IsSoleVoter(MemberId id) => Voters == 1 && IsVoter(id);

    /// <summary>Replaces all members.</summary>
    /// <param name="configuration">The new configuration.</param>
    /// <param name="next">The next index to send to each.</param>
    public void Restore(ConfState configuration, LogIndex next)
    {
        _all.Clear();
        foreach (MemberId id in configuration.Voters)
            Insert(id, isLearner: false, next);

        foreach (MemberId id in configuration.Learners)
            Insert(id, isLearner: true, next);

        Refresh();
    }

    /// <summary>Applies one change.</summary>
    /// <param name="change">The change. It has no effect if already in force.</param>
    /// <param name="next">The next index to send to a new member.</param>
    public void Apply(ConfChange change, LogIndex next)
    {
        if (change.Member.IsNone || change.Kind == ConfChangeKind.Update)
            return;

        Progress? member = Find(change.Member);
        if (change.Kind == ConfChangeKind.Remove)
        {
            _all.RemoveAll(m => m.Id == change.Member);
        }
        else if (member is not null)
        {
            member.IsLearner = change.Kind == ConfChangeKind.AddLearner;
        }
        else
        {
            Progress added = Insert(change.Member, change.Kind == ConfChangeKind.AddLearner, next);
            // Otherwise the next quorum check might depose the leader before the new member has received a message.
            added.RecentActive = true;
        }

        Refresh();
    }

    /// <summary>The highest index that a majority of the voters is known to have stored.</summary>
    public LogIndex ReachedByMajority()
    {
        Span<ulong> reached = Voters <= VotersOnStack ? stackalloc ulong[VotersOnStack] : new ulong[Voters];
        int voters = 0;
        foreach (Progress member in _all)
        {
            if (!member.IsLearner)
                reached[voters++] = member.Match.Value;
        }

        return new LogIndex(Majority.Reached(reached[..voters]));
    }

    /// <summary>The newest mark that a majority of the voters has returned.</summary>
    public ulong MarkOfMajority()
    {
        Span<ulong> reached = Voters <= VotersOnStack ? stackalloc ulong[VotersOnStack] : new ulong[Voters];
        int voters = 0;
        foreach (Progress member in _all)
        {
            if (!member.IsLearner)
                reached[voters++] = member.AcknowledgedMark;
        }

        return Majority.Reached(reached[..voters]);
    }

    /// <summary>Whether the leader has heard from a majority of the voters since the last check.</summary>
    public bool MajorityIsActive()
    {
        int active = 0;
        foreach (Progress member in _all)
            active += member is { IsLearner: false, RecentActive: true } ? 1 : 0;

        return active >= Majority.Of(Voters);
    }

    public void ClearVotes()
    {
        foreach (Progress member in _all)
            member.Vote = null;
    }

    /// <summary>The state of the election.</summary>
    public VoteResult Tally()
    {
        int granted = 0;
        int rejected = 0;
        foreach (Progress member in _all)
        {
            if (!member.IsLearner && member.Vote is { } vote)
            {
                granted += vote ? 1 : 0;
                rejected += vote ? 0 : 1;
            }
        }

        return Majority.Tally(granted, rejected, Voters);
    }

    private Progress Insert(MemberId id, bool isLearner, LogIndex next)
    {
        Invariant.Check(!id.IsNone && Find(id) is null, "a member has an id of its own");
        var member = new Progress(id, isLearner, new Inflights(options.InflightMessagesMax, options.InflightBytesMax));
        member.Reset(default, next);
        int place = 0;
        for (; place < _all.Count && _all[place].Id.Value < id.Value; place++)
        {
        }

        _all.Insert(place, member);
        return member;
    }

    private void Refresh()
    {
        Voters = _all.Count(m => !m.IsLearner);
        Configuration = new ConfState(
            [.. _all.Where(m => !m.IsLearner).Select(m => m.Id)], [.. _all.Where(m => m.IsLearner).Select(m => m.Id)]);
    }
}
