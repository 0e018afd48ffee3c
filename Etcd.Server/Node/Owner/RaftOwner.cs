using Etcd.Protocol.Errors;
using Etcd.Server.Node.Apply;
using Etcd.Server.Node.Requests;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Admits one thread at a time to raft. Any thread that brings something (a peer's reader, a client's thread, a timer, the log thread after
/// its sync) runs the owner's step directly, which saves a thread switch. A second thread that finds one inside returns immediately, and the
/// first looks again before it leaves.
/// </summary>
internal sealed class RaftOwner(NodeSharedState shared, ApplyLoop apply, StateRepair repair)
{
    private readonly NodeSharedState _shared = shared;
    private readonly NodeStopState _end = shared.End;
    private readonly ApplyLoop _apply = apply;
    private readonly OwnerStep _step = new(shared, repair);

    // Above zero while a thread is inside: the number of calls since it last looked.
    private int _calls;

    /// <summary>Processes everything that has arrived. Never blocks.</summary>
    /// <returns>Whether this thread did any work.</returns>
    public bool RunOnce()
    {
        if (Interlocked.Increment(ref _calls) != 1)
            return false;

        bool any = false;
        bool applies = false;
        int seen;
        try
        {
            do
            {
                seen = Volatile.Read(ref _calls);
                if (_end.Reason is { } why)
                {
                    // Do not release the step: no thread may enter again.
                    _step.End(why);
                    return false;
                }

                any |= _step.Run();
                applies = (_step.TakeApplyWork() || applies) && !TryWakeApply();
            }
            while (Interlocked.CompareExchange(ref _calls, 0, seen) != seen);
        }
        catch (Exception e)
        {
            // Whatever failed, raft's state can no longer be trusted.
            Fail(e);
            _step.End(EtcdErrors.Stopped);
            return false;
        }

        // Outside of the step, because their callers continue on this thread; before applying, because one entry may take long.
        if (_step.TakeInlineReads() is { } reads)
            _shared.Dependencies.CompletionScheduler.RunInline(reads);

        if (applies)
            ApplyInline();

        return any;
    }

    /// <summary>Applies committed entries, and lets the owner process the resulting notifications immediately.</summary>
    /// <returns>Whether anything was applied.</returns>
    public bool Apply()
    {
        bool any = _apply.RunOnce();
        if (_shared.Reports.HasNotifications)
        {
            RunOnce();
            if (_end.Reason is not null)
                _shared.Reports.CompletePending();
        }

        return any;
    }

    /// <summary>Stops the node because its state is wrong or unknown.</summary>
    public void Fail(Exception why)
    {
        // Set the cause first, so that anyone who sees the stop can also see why.
        _end.SetFailed(why);
        Stop();
    }

    /// <summary>Stops the node: fails pending requests and accepts no more.</summary>
    public void Stop()
    {
        if (_end.TryStop(EtcdErrors.Stopped))
        {
            _shared.FailCallers(EtcdErrors.Stopped);
            RunOnce();
        }
    }

    /// <returns>False if this thread is to apply the entries itself, once it has left the owner.</returns>
    private bool TryWakeApply()
    {
        long entries = (long)(_shared.Status.Committed.Value - _shared.Progress.Applied.Value);
        if (_shared.Log.IsLogThread && InlinePolicy.MayApplyOnLogThread(_shared.Status.ReadsAreLocal, _shared.Log.HasJobs, entries))
            return false;

        _shared.Dependencies.Events.OnApplyWork();
        return true;
    }

    private void ApplyInline()
    {
        try
        {
            Apply();
            if (_shared.Maintenance.IsExpected)
                _shared.Dependencies.Events.OnApplyWork();
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }
}
