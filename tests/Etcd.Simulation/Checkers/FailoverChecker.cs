using Etcd.Server.Commands;
using Etcd.Server.Raft;

namespace Etcd.Simulation.Checkers;

/// <summary>Follows writes that are sent more than once: by a member after a change of leader, or by a client through oncepb.KV.</summary>
internal sealed class FailoverChecker
{
    private readonly Dictionary<UInt128, (ulong Request, ulong Index)> _writes = [];
    private readonly Dictionary<ulong, (ulong First, ulong Last)> _forwardedIn = [];
    private readonly Dictionary<ulong, ulong> _cancelledIn = [];
    private readonly Dictionary<ulong, ulong> _appliedAt = [];

    public PathCounts<FailoverPath> Counts { get; private set; }

    public void Count(FailoverPath path) => Counts = Counts.With(path);

    /// <summary>Observes a message that a member sends.</summary>
    public void OnSend(in Message message)
    {
        if (message.Type == MessageType.StaleProp)
            Count(FailoverPath.StaleAtLeader);

        if (message.Type != MessageType.BoundProp)
            return;

        ulong term = message.LogTerm.Value;
        foreach (ref readonly Entry entry in message.Entries.Span)
        {
            ulong request = CommandReader.Read(entry.Data).RequestId;
            _forwardedIn[request] = (_forwardedIn.GetValueOrDefault(request, (First: term, Last: term)).First, term);
        }
    }

    /// <summary>Records a cancellation. It may come too late if the request's member has already applied a later term.</summary>
    public void OnCancelled(ulong request, ulong appliedTerm)
    {
        if (_forwardedIn.TryGetValue(request, out (ulong First, ulong Last) terms) && appliedTerm <= terms.Last)
        {
            _cancelledIn[request] = terms.Last;
            Count(FailoverPath.Cancelled);
        }
    }

    /// <summary>Observes that an entry is applied for the first time.</summary>
    public void OnFirstApply(in Entry entry, in CommandReader command)
    {
        (ulong request, ulong index) = (command.RequestId, entry.Index.Value);
        if (command.Retryable is { } write && !_writes.TryAdd(write.Id, (request, index)))
            throw new SimulationFailure("exactly once", $"write {write.Id:x} is in the log at {_writes[write.Id].Index} and at {index}");

        if (request != 0 && !_appliedAt.TryAdd(request, index))
            throw new SimulationFailure("exactly once", $"request {request:x} is in the log at {_appliedAt[request]} and at {index}");

        if (_cancelledIn.TryGetValue(request, out ulong term) && entry.Term.Value > term)
            throw new SimulationFailure("cancelled", $"request {request:x} was cancelled in term {term}, and repeated at {index}");

        if (_forwardedIn.Remove(request, out (ulong First, ulong Last) terms) && entry.Term.Value > terms.First)
            Count(FailoverPath.Repeated);
    }

    /// <summary>The request id of the attempt that entered the log. Call it when a member says that one did.</summary>
    public ulong AppliedAttempt(UInt128 write) => _writes.TryGetValue(write, out (ulong Request, ulong Index) found)
        ? found.Request
        : throw new SimulationFailure("committed lost", $"write {write:x} has a result, but is not in the log");
}
