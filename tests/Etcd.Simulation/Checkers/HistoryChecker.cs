using System.Collections.Immutable;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Engine;

namespace Etcd.Simulation.Checkers;

/// <summary>The state after one entry, as far as it decides about reads.</summary>
/// <param name="Revision">The revision.</param>
/// <param name="Compacted">The last compaction's revision.</param>
/// <param name="Rights">Users and rights.</param>
/// <param name="Full">The members whose NOSPACE alarm is raised.</param>
/// <param name="Leases">The leases.</param>
internal readonly record struct ModelState(
    long Revision, long Compacted, PermissionsModel Rights, ImmutableSortedSet<ulong> Full, ImmutableSortedSet<long> Leases);

/// <summary>
/// Checks what clients see. Every answer equals the model's at the command's index in the log. The log respects real time: a command acknowledged
/// before a request began comes first. A linearizable read sees everything acknowledged before it began. As every write has a revision, this proves
/// linearizability without a search.
/// </summary>
internal sealed class HistoryChecker(Scheduler scheduler, bool clocksAreRight, bool hasDamage = false)
{
    private readonly ClusterModel _model = new() { HasDamage = hasDamage };
    private readonly List<AppliedCommand> _applied = [new AppliedCommand(new ModelState(1, -1, new PermissionsModel(), [], []), default, false)];
    private readonly List<(ulong Outcome, ulong Body)> _outcomes = [default];
    private readonly HashSet<(ulong Member, ulong Index)> _beyondQuota = [];
    private readonly Dictionary<ulong, long> _lackedRoom = [];
    private readonly Dictionary<ulong, ulong> _places = [];
    private readonly HashSet<ulong> _neverRan = [];
    private readonly HashSet<long> _revokesAsked = [];
    private readonly Dictionary<long, (long At, long Ticks)> _granted = [];
    private readonly Dictionary<long, long> _endedAt = [];
    private ulong _acknowledgedIndex;
    private long _acknowledgedRevision = 1;

    /// <summary>The keys after every entry that any member has applied.</summary>
    public KvModel Model => _model.Keys;

    /// <summary>The whole state after every entry that any member has applied.</summary>
    public ClusterModel Cluster => _model;

    public FailoverChecker Failover { get; } = new();

    /// <summary>The restores into the running cluster.</summary>
    public RestoreModel Restores => field ??= new RestoreModel(Model, () =>
    {
        // Their time begins anew.
        foreach (long lease in Model.Leases)
        {
            _granted[lease] = (scheduler.Now, _granted[lease].Ticks);
            _endedAt.Remove(lease);
        }
    });

    /// <summary>Whether the members' clocks run evenly, so that timeouts and leases can be checked.</summary>
    public bool ClocksAreRight => clocksAreRight;

    /// <summary>The highest revision that any client has seen.</summary>
    public long AcknowledgedRevision => _acknowledgedRevision;

    /// <summary>The highest index of an answered command.</summary>
    public ulong AcknowledgedIndex => _acknowledgedIndex;

    /// <summary>How many answers were compared with the model.</summary>
    public long Answers { get; private set; }

    /// <summary>How many puts were carried out, according to their answers.</summary>
    public long Puts { get; private set; }

    /// <summary>How many reads were compared with the model.</summary>
    public long Reads { get; private set; }

    /// <summary>How many requests the rights did not allow.</summary>
    public long Denials { get; private set; }

    /// <summary>How many requests were refused for lack of space.</summary>
    public long NoSpace { get; private set; }

    /// <summary>The revision after an entry.</summary>
    public long RevisionAt(ulong index) => _applied[(int)index].State.Revision;

    /// <summary>The state after an entry.</summary>
    public ModelState StateAt(ulong index) => _applied[(int)index].State;

    /// <summary>Observes that an entry is applied for the first time.</summary>
    public void OnFirstApply(in Entry entry)
    {
        Invariant.Check((ulong)_applied.Count == entry.Index.Value, "the observer sees every entry once, in order");
        _outcomes.Add(default);
        if (entry.Type != EntryType.Normal || entry.Data.IsEmpty)
        {
            _applied.Add(new AppliedCommand(_applied[^1].State, default, false));
            return;
        }

        InternalRaftRequest command = InternalRaftRequest.Parser.ParseFrom(entry.Data.Span);
        ulong id = command.Header?.ID ?? command.ID;
        if (id != 0 && !_places.TryAdd(id, entry.Index.Value))
            throw new SimulationFailure("at most once", $"request {id:x} is in the log at {_places[id]} and at {entry.Index.Value}");

        CheckNeverRan(id);
        ModelOutcome outcome;
        var envelope = CommandReader.Read(entry.Data);
        Failover.OnFirstApply(entry, envelope);
        if (CommandFields.IsExtension(envelope.Field))
        {
            Restores.Apply(envelope, entry.Index);
            outcome = new ModelOutcome(Model.Revision, null, null);
        }
        else
        {
            outcome = _model.Apply(command);
            if (outcome.Error is null)
                CheckLease(command);
        }

        var state = new ModelState(Model.Revision, Model.CompactRevision, _model.Rights, _model.Full, Model.Leases);
        _applied.Add(new AppliedCommand(state, outcome, envelope.Retryable is null && ReturnsKeys(command)));
    }

    /// <summary>Checks the outcome of an entry that a member applied.</summary>
    public void OnOutcome(MemberId member, ulong index, ApplyOutcome? outcome)
    {
        // The quota is each member's own: a full member applies the command like the others, and only raises its alarm.
        if (outcome is { IsBeyondQuota: true })
        {
            _beyondQuota.Add((member.Value, index));
            OnLackOfRoom(member);
        }

        ulong hash = outcome is null ? 1 : Fnv.Of((ulong)outcome.Revision, Fnv.Of(outcome.Error is null ? 0 : 1 + (ulong)outcome.Error.Id, Fnv.Start));
        ulong body = outcome is null || _applied[(int)index].ReturnsKeys ? 0 : Fnv.Of(outcome.Body.Span, Fnv.Start);
        (ulong Outcome, ulong Body) before = _outcomes[(int)index];
        if ((before.Outcome != 0 && before.Outcome != hash) || (before.Body != 0 && body != 0 && before.Body != body))
            throw new SimulationFailure("same outcome", $"{member} applies entry {index} with another outcome than the members before it");

        _outcomes[(int)index] = (hash, body == 0 ? before.Body : body);
    }

    /// <summary>Records that a member may have no room for a request, and so may begin to raise its alarm.</summary>
    public void OnLackOfRoom(MemberId member) => _lackedRoom[member.Value] = scheduler.Now;

    /// <summary>Whether that was the case within the last <paramref name="ticks"/>.</summary>
    public bool LackedRoom(MemberId member, long ticks) => _lackedRoom.TryGetValue(member.Value, out long at) && scheduler.Now - at <= ticks;

    /// <summary>Whether a member carried out a request for which it had no space left, and must raise its alarm.</summary>
    public bool IsBeyondQuota(MemberId member, ulong id) => _places.TryGetValue(id, out ulong index) && _beyondQuota.Contains((member.Value, index));

    /// <summary>Whether an error promises that the call had no effect and never will, so that a client may retry it elsewhere.</summary>
    public static bool ProvesNeverRan(EtcdError? error) => error == EtcdErrors.MemberStalled || error == EtcdErrors.NoLeader;

    /// <summary>Records that a request got such an error.</summary>
    public void OnNeverRan(ulong id)
    {
        _neverRan.Add(id);
        CheckNeverRan(id);
    }

    /// <summary>Counts a refusal that a client got.</summary>
    public void Count(EtcdError refusal)
    {
        Denials += refusal == EtcdErrors.PermissionDenied ? 1 : 0;
        NoSpace += refusal == EtcdErrors.NoSpace ? 1 : 0;
    }

    /// <summary>Checks that the revision visible to a member's readers matches what it has applied.</summary>
    public void OnVisible(MemberId member, ulong applied, long revision)
    {
        if (RevisionAt(applied) != revision)
            throw new SimulationFailure("revision", $"{member} has applied {applied} and shows revision {revision}; it must be {RevisionAt(applied)}");
    }

    /// <summary>Records that a client ends a lease: from now on, it may end at any time.</summary>
    public void OnRevoke(long lease) => _revokesAsked.Add(lease);

    /// <summary>Checks an answer that tells the outcome of a command.</summary>
    /// <param name="client">The client's name.</param>
    /// <param name="id">The request's id.</param>
    /// <param name="askedAfter">The highest index of an answered command when the client sent it.</param>
    /// <param name="outcome">The outcome; null if it was refused.</param>
    /// <param name="error">The refusal; null if there was none.</param>
    public void OnAnswer(string client, ulong id, ulong askedAfter, ApplyOutcome? outcome, EtcdError? error)
    {
        ModelOutcome expected = CheckAnswer(client, id, askedAfter, outcome, error);
        Answers++;
        Puts += outcome is not null && expected.Response is PutResponse ? 1 : 0;
    }

    /// <summary>
    /// As <see cref="OnAnswer"/>, for any attempt of a retryable write. The result is the same on every member. It may be a stored one, so
    /// it does not count as progress.
    /// </summary>
    public void OnWriteResult(string client, ulong id, ulong askedAfter, ApplyOutcome? outcome, EtcdError? error) =>
        CheckAnswer(client, id, askedAfter, outcome, error);

    /// <summary>Checks the answer to a read of one key.</summary>
    /// <param name="client">The client's name.</param>
    /// <param name="key">The requested key.</param>
    /// <param name="notBefore">The lowest permitted revision: for a linearizable read, what was acknowledged when it began.</param>
    /// <param name="revision">The revision that was read.</param>
    /// <param name="found">The result.</param>
    /// <param name="linearizable">Whether later reads must see at least this revision.</param>
    public void OnRead(string client, string key, long notBefore, long revision, (long Modified, string Value)? found, bool linearizable)
    {
        CheckRevision(client, notBefore, revision);
        ModelVersion? expected = Model.At(key, revision);
        if ((expected?.Modified, expected?.Value) != (found?.Modified, found?.Value))
        {
            throw new SimulationFailure(
                "read", $"{client} read {key} at {revision}: {found?.Value ?? "nothing"}; it must be {expected?.Value ?? "nothing"}");
        }

        OnRead(revision, linearizable);
    }

    /// <summary>Checks the revision at which a client has read.</summary>
    public void CheckRevision(string client, long notBefore, long revision)
    {
        if (revision < notBefore)
            throw new SimulationFailure("stale read", $"{client} read at revision {revision} after revision {notBefore} had been acknowledged");

        if (revision > Model.Revision)
            throw new SimulationFailure("read", $"{client} read revision {revision}, which nobody has made");
    }

    /// <summary>Counts a read that was right.</summary>
    public void OnRead(long revision, bool linearizable)
    {
        Reads++;
        if (linearizable)
            _acknowledgedRevision = Math.Max(_acknowledgedRevision, revision);
    }

    /// <summary>Records that a client's lease was renewed.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="asked">When the client sent the renewal: any later leader must count the TTL from then or later.</param>
    public void OnRenewed(long lease, long asked)
    {
        if (!_granted.TryGetValue(lease, out (long At, long Ticks) granted))
            return;

        _granted[lease] = (Math.Max(granted.At, asked), granted.Ticks);
        if (_endedAt.TryGetValue(lease, out long ended))
            CheckEnd(lease, ended);
    }

    /// <summary>Whether a lease exists with at most this TTL.</summary>
    public bool HasLeaseOf(long ticks) => Model.Leases.Any(lease => _granted[lease].Ticks <= ticks);

    /// <summary>Whether the outcome contains keys. Unless the write is retryable, only the member whose client waits reads these.</summary>
    private static bool ReturnsKeys(InternalRaftRequest command) =>
        command.DeleteRange is { PrevKv: true }
        || (command.Txn is { } txn && txn.Success.Concat(txn.Failure).Any(static op =>
            op.RequestRange is not null || op.RequestPut is { PrevKv: true } || op.RequestDeleteRange is { PrevKv: true }));

    /// <summary>
    /// A lease never expires before its TTL has passed since its grant or last renewal (provided that the leader's clock is right).
    /// </summary>
    private void CheckLease(InternalRaftRequest command)
    {
        if (command.LeaseGrant is { } grant)
        {
            _granted.TryAdd(grant.ID, (scheduler.Now, grant.TTL * Scheduler.Second));
            _endedAt.Remove(grant.ID);
        }
        else if (command.LeaseRevoke is { } revoke && _granted.ContainsKey(revoke.ID))
        {
            CheckEnd(revoke.ID, scheduler.Now);
            _endedAt[revoke.ID] = scheduler.Now;
        }
    }

    /// <summary>A renewal's response may arrive before or after the end of its lease.</summary>
    private void CheckEnd(long lease, long ended)
    {
        (long at, long ticks) = _granted[lease];
        long lastsAtLeast = clocksAreRight && !_revokesAsked.Contains(lease) ? ticks : 0;
        if (ended - at < lastsAtLeast)
        {
            throw new SimulationFailure(
                "lease", $"lease {lease} of {ticks / Scheduler.Second} s was revoked {(ended - at) / Scheduler.Millisecond} ms after its grant or renewal");
        }
    }

    private ModelOutcome CheckAnswer(string client, ulong id, ulong askedAfter, ApplyOutcome? outcome, EtcdError? error)
    {
        if (!_places.TryGetValue(id, out ulong index))
            throw new SimulationFailure("committed lost", $"{client}: request {id:x} was answered and is nowhere in the log that was applied");

        if (index <= askedAfter)
        {
            throw new SimulationFailure(
                "real time", $"{client}: a command at {index} was asked for after one at {askedAfter} had been answered");
        }

        ModelOutcome expected = _applied[(int)index].Outcome;
        EtcdError? refusal = expected.Error;
        if (refusal != error)
            throw new SimulationFailure("answer", $"{client}: entry {index} was answered with {error?.Text ?? "success"}; expected {refusal?.Text ?? "success"}");

        if (outcome is not null)
            CheckOutcome(client, index, expected, outcome);

        _acknowledgedIndex = Math.Max(_acknowledgedIndex, index);
        _acknowledgedRevision = Math.Max(_acknowledgedRevision, RevisionAt(index));
        return expected;
    }

    private void CheckNeverRan(ulong id)
    {
        if (_neverRan.Contains(id) && _places.TryGetValue(id, out ulong index))
            throw new SimulationFailure("never ran", $"request {id:x} was refused as safe to retry, but is in the log at {index}");
    }

    private static void CheckOutcome(string client, ulong index, ModelOutcome expected, ApplyOutcome outcome)
    {
        if (outcome.Revision != expected.Revision)
            throw new SimulationFailure("answer", $"{client}: entry {index} was answered with revision {outcome.Revision}, not {expected.Revision}");

        if (expected.Response is { } response && response.Descriptor.Parser.ParseFrom(outcome.Body.Span) is var answer && !response.Equals(answer))
            throw new SimulationFailure("answer", $"{client}: entry {index} was answered with {answer}, not {response}");
    }

    private readonly record struct AppliedCommand(ModelState State, ModelOutcome Outcome, bool ReturnsKeys);
}
