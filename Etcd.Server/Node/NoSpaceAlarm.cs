using Etcd.Protocol.Errors;
using Etcd.Server.Alarms;
using Etcd.Server.Commands;

namespace Etcd.Server.Node;

/// <summary>
/// Raises this member's NOSPACE alarm. All callers share one proposal at a time. A failed one (no quorum, a stop) is not
/// retried: the next request that does not fit tries again. Thread-safe.
/// </summary>
internal sealed class NoSpaceAlarm(MemberNode node, RaisedAlarm alarm, ICompletionScheduler completionScheduler, IMemberEvents events)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource? _underWay;

    /// <summary>Completes when the alarm is applied or could not be raised. Never fails.</summary>
    public Task RaiseAsync()
    {
        TaskCompletionSource raised;
        lock (_gate)
        {
            if (_underWay is not null)
                return _underWay.Task;

            // Completed from the completions, so continuations may run inline.
            raised = _underWay = new TaskCompletionSource();
        }

        events.OnQuotaExceeded();
        _ = ProposeAsync(raised);
        return raised.Task;
    }

    /// <summary>
    /// For the apply step, which may neither propose nor wait: raises the alarm soon, then delivers a response, so that the client
    /// whose write has exceeded the quota finds the alarm in the list.
    /// </summary>
    /// <param name="pendingCompletion">The response; null if there is none.</param>
    public void RaiseSoon(IPendingCompletion? pendingCompletion) => completionScheduler.Post(new Raising(this, pendingCompletion));

    private async Task ProposeAsync(TaskCompletionSource raised)
    {
        try
        {
            await node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Alarm, AlarmCommands.Raise(alarm)));
        }
        catch (EtcdErrorException)
        {
            // The responses to the waiting requests do not depend on the alarm.
        }

        lock (_gate)
            _underWay = null;

        raised.SetResult();
    }

    private sealed class Raising(NoSpaceAlarm alarm, IPendingCompletion? pendingCompletion) : IThreadPoolWorkItem
    {
        public void Execute() => _ = RaiseThenAnswerAsync();

        private async Task RaiseThenAnswerAsync()
        {
            await alarm.RaiseAsync();
            pendingCompletion?.Complete();
        }
    }
}
