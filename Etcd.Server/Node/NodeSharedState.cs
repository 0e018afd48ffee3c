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
internal sealed class NodeSharedState
{
    public NodeSharedState(NodeDependencies dependencies)
    {
        Dependencies = dependencies;
        RecoveredThrough = dependencies.Raft.Committed;
        Metrics = new NodeMetrics(dependencies.Events);
        Pending = new PendingRequests(dependencies.Options.PendingRequestSlots);
        Proposals = new ProposalInbox(Math.Min(dependencies.Admission.Budget.QueueBytes, 2 * Limits.ProposalQueueBytesMax));
        Inbox = new OwnerInbox(dependencies.Admission.Budget.QueueBytes);
        Writes = new RetryableWriteResults(dependencies, Pending);
        Traces = new WriteTraces(Pending, dependencies.Clock);
        Waiters = new AppliedWaiters(dependencies.CompletionScheduler);
        Reads = new ReadInbox(dependencies.CompletionScheduler);
        Log = new LogQueue(dependencies.Events);
        Progress = new ApplyProgress(dependencies, Writes);
        Reports = new ApplyNotifications(Progress, dependencies.CompletionScheduler);
        Maintenance = new StoreMaintenance(dependencies.Machine);
        Exports = new ExportRequests(Progress, End, dependencies.Events);
        InstallRetry = new InstallRetry(dependencies.Clock);
        Replacement = new PendingReplacement(Committed, Progress);
        LeaseRole = new LeaseRole(dependencies);
        Revokes = new UnappliedRevokes(Progress);
    }

    public NodeDependencies Dependencies { get; }

    /// <summary>The last entry that was known to be committed when the member started.</summary>
    public LogIndex RecoveredThrough { get; }

    public NodeMetrics Metrics { get; }

    public NodeStopState End { get; } = new();

    public NodeStatus Status { get; } = new();

    /// <summary>Requests that wait for their command to be applied.</summary>
    public PendingRequests Pending { get; }

    /// <summary>The pending requests that are being traced.</summary>
    public WriteTraces Traces { get; }

    /// <summary>The results of retryable writes, and the attempts that wait for one.</summary>
    public RetryableWriteResults Writes { get; }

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
    public ApplyNotifications Reports { get; }

    /// <summary>Fails everything that callers wait for. Only once the node has stopped.</summary>
    public void FailCallers(EtcdError why)
    {
        var all = new List<Proposal>();
        Pending.TakeAll(all);
        Proposal.Refuse(all, why, Dependencies.CompletionScheduler);
        Waiters.Fail(why);
        Reads.Fail(why);
        Reports.CompletePending();
        Exports.FailCopies(why);
        Replacement.Cancel();
    }
}
