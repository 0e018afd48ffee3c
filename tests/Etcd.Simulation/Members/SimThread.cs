using Etcd.Server;
using Etcd.Simulation.Engine;

namespace Etcd.Simulation.Members;

/// <summary>
/// The thread of one of a member's steps. The step runs some time after a wake-up; further wake-ups until then are merged. On healthy
/// hardware that delay stands for the step's duration, and the step is one event. Under a fault it runs as a <see cref="Coroutine"/> and
/// blocks inside the affected call, where the member's clock and ticks can observe it.
/// </summary>
internal sealed class SimThread(SimMemberProcess simMemberProcess, Scheduler scheduler, MemberStep step, Func<MemberStep, TimeSpan> run) : IDisposable
{
    private const long StallPollInterval = 100 * Scheduler.Millisecond;

    private long _due = long.MaxValue;
    private Coroutine? _coroutine;
    private bool _isRunning;
    private bool _isBlocked;
    private bool _missedWakeUp;

    /// <summary>Whether the caller runs on this thread.</summary>
    public bool IsCurrent => _isRunning && !_isBlocked;

    private Machine Machine => simMemberProcess.Machine;

    private bool MayBlock => step switch
    {
        MemberStep.Log => Machine.IsDiskSlow || Machine.IsDiskStalled,
        MemberStep.Apply => Machine.Stalled == BlockingCall.Apply,
        _ => false,
    };

    public void Wake() => WakeAfter(Delay());

    /// <summary>Blocks for as long as the machine's faults delay a call, if the caller is this thread.</summary>
    public void Block(BlockingCall call)
    {
        if (_coroutine is not { IsCurrent: true })
            return;

        if (call == BlockingCall.Sync)
            Sleep(Machine.SyncDelay());

        while (Machine.Stalled == call)
            Sleep(StallPollInterval);
    }

    public void Dispose() => _coroutine?.Dispose();

    private void Sleep(long ticks)
    {
        Machine.DoAfter(simMemberProcess, ticks, _coroutine!.Resume);
        _isBlocked = true;
        _coroutine.Suspend();
        _isBlocked = false;
    }

    private long Delay() => step is MemberStep.Log or MemberStep.Store && !MayBlock ? Machine.SyncDelay() : Machine.StepDelay();

    private void WakeAfter(long delay)
    {
        long due = scheduler.Now + delay;
        if (due < _due)
        {
            _due = due;
            Machine.DoAfter(simMemberProcess, delay, () => OnDue(due));
        }
    }

    private void OnDue(long due)
    {
        if (due != _due)
            return;

        _due = long.MaxValue;
        if (_isBlocked)
            _missedWakeUp = true;
        else if (step == MemberStep.Store && Machine.IsDiskStalled)
            WakeAfter(StallPollInterval);
        else if (MayBlock)
            (_coroutine ??= new Coroutine()).Run(RunStep);
        else
            RunStep();
    }

    private void RunStep()
    {
        _missedWakeUp = false;
        _isRunning = true;
        TimeSpan next = run(step);
        _isRunning = false;
        if (_missedWakeUp)
            Wake();
        else if (next != Timeout.InfiniteTimeSpan)
            WakeAfter(Math.Max(next.Ticks, Delay()));
    }
}
