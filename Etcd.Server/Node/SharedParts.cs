using Etcd.Protocol.Errors;
using Etcd.Server.Node.Apply;
using Etcd.Server.Node.Log;
using Etcd.Server.Node.Owner;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node;

/// <summary>
/// The objects that the threads of a node share: thread-safe state, and the queues that hand work from one thread to another. All other
/// state of a node is private to the type that one thread at a time runs: <see cref="RaftOwner"/>, <see cref="LogWriter"/> or
/// <see cref="ApplyLoop"/>.
/// </summary>
internal sealed class SharedParts
{
    public SharedParts(MemberParts parts)
    {
        Parts = parts;
        RecoveredThrough = parts.Raft.Committed;
        Metrics = new NodeMetrics(parts.Events);
        Pending = new PendingRequests(parts.Options.PendingRequestSlots);
        Proposals = new ProposalInbox(Math.Min(parts.Admission.Budget.QueueBytes, 2 * Limits.ProposalQueueBytesMax));
        Inbox = new OwnerInbox(parts.Admission.Budget.QueueBytes);
        Writes = new WriteResults(parts, Pending);
        Traces = new WriteTraces(Pending, parts.Clock);
        Waiters = new AppliedWaiters(parts.Completions);
        Reads = new ReadInbox(parts.Completions);
        Log = new LogQueue(parts.Events);
        Progress = new ApplyProgress(parts, Writes);
        Reports = new ApplyReports(Progress, parts.Completions);
        Maintenance = new StoreMaintenance(parts.Machine);
        Exports = new ExportRequests(Progress, End, parts.Events);
        InstallRetry = new InstallRetry(parts.Clock);
        Replacement = new PendingReplacement(Committed, Progress);
        LeaseRole = new LeaseRole(parts);
        Revokes = new UnappliedRevokes(Progress);
    }

    public MemberParts Parts { get; }

    /// <summary>The last entry that was known to be committed when the member started.</summary>
    public LogIndex RecoveredThrough { get; }

    public NodeMetrics Metrics { get; }

    public NodeEnd End { get; } = new();

    public NodeStatus Status { get; } = new();

    /// <summary>Requests that wait for their command to be applied.</summary>
    public PendingRequests Pending { get; }

    /// <summary>The pending requests that are being traced.</summary>
    public WriteTraces Traces { get; }

    /// <summary>The results of retryable writes, and the attempts that wait for one.</summary>
    public WriteResults Writes { get; }

    /// <summary>Reads that wait for an index to be applied.</summary>
    public AppliedWaiters Waiters { get; }

    /// <summary>From callers to the owner.</summary>
    public ProposalInbox Proposals { get; }

    /// <summary>From callers to the owner.</summary>
    public ReadInbox Reads { get; }

    /// <summary>From peers, the timer and callers to the owner.</summary>
    public OwnerInbox Inbox { get; }

    /// <summary>From the owner to the log thread, and back.</summary>
    public LogQueue Log { get; }

    /// <summary>From the owner to the applying thread.</summary>
    public CommittedQueue Committed { get; } = new();

    /// <summary>From the owner and callers to the applying thread.</summary>
    public ExportRequests Exports { get; }

    /// <summary>From callers to the applying thread.</summary>
    public PendingReplacement Replacement { get; }

    /// <summary>From the owner to the applying thread.</summary>
    public LeaseRole LeaseRole { get; }

    /// <summary>From the owner to renewals.</summary>
    public UnappliedRevokes Revokes { get; }

    public InstallRetry InstallRetry { get; }

    public StoreMaintenance Maintenance { get; }

    public ApplyProgress Progress { get; }

    /// <summary>From the applying thread to the owner.</summary>
    public ApplyReports Reports { get; }

    /// <summary>Fails everything that callers wait for. Only once the node has stopped.</summary>
    public void FailCallers(EtcdError why)
    {
        var all = new List<Proposal>();
        Pending.TakeAll(all);
        Proposal.Refuse(all, why, Parts.Completions);
        Waiters.Fail(why);
        Reads.Fail(why);
        Reports.Answer();
        Exports.FailCopies(why);
        Replacement.Cancel();
    }
}
