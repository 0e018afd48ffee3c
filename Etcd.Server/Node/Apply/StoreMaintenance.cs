using Etcd.Server.Apply;

namespace Etcd.Server.Node.Apply;

/// <summary>
/// Runs the state machine's maintenance, and tracks whether any is pending. <see cref="Update"/> and <see cref="Run"/> are for
/// the thread inside <see cref="ApplyLoop"/>.
/// </summary>
internal sealed class StoreMaintenance(IStateMachine machine)
{
    private volatile bool _isExpected = machine.NeedsMaintenance;
    private volatile bool _isBacklogged = machine.IsBacklogged;

    /// <summary>Whether entries wait for <see cref="Run"/>. Thread-safe.</summary>
    public bool IsBacklogged => _isBacklogged;

    /// <summary>Whether <see cref="Run"/> may have something to do. Thread-safe.</summary>
    public bool IsExpected => _isExpected;

    /// <summary>The state machine has new work. Thread-safe.</summary>
    public void Expect() => _isExpected = true;

    /// <summary>Does one step.</summary>
    /// <returns>When to call again, as <see cref="IStateMachine.Maintain"/> says.</returns>
    public TimeSpan Run()
    {
        TimeSpan next = machine.Maintain();
        Update();
        return next;
    }

    // A caller of Expect has given the machine its work first. If that was before the fence, the machine reports it here;
    // if after, the flag it set stays.
    public void Update()
    {
        _isBacklogged = machine.IsBacklogged;
        _isExpected = false;
        Interlocked.MemoryBarrier();
        if (machine.NeedsMaintenance || _isBacklogged)
            _isExpected = true;
    }
}
