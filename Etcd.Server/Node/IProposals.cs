using Etcd.Server.Commands;

namespace Etcd.Server.Node;

/// <summary>Proposes commands to the replicated log.</summary>
internal interface IProposals
{
    /// <summary>
    /// Proposes a command and completes when this member has applied it. Thread-safe; does not block.
    /// </summary>
    /// <param name="command">A new command, owned by the callee from now on.</param>
    /// <returns>
    /// The outcome, with <see cref="ApplyOutcome.Error"/> null. Fails with <see cref="Etcd.Protocol.Errors.EtcdErrorException"/>:
    /// the state machine's error, or "too many requests", "request is too large", "request timed out" (which leaves
    /// open whether it will be applied), "no leader", "member is stalled", "server stopped". A retryable write that was queued
    /// has its error in the outcome instead.
    /// </returns>
    Task<ApplyOutcome> ProposeAsync(RaftCommand command);

    /// <summary>False while the leader runs etcd.</summary>
    bool TakesRetryableWrites { get; }

    /// <summary>The outcome of a retryable write as a user may see it; null if this member does not know one.</summary>
    ApplyOutcome? FindPreviousOutcome(RaftCommand attempt, string user);
}
