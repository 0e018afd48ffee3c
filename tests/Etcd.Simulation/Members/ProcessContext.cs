using Etcd.Simulation.Engine;

namespace Etcd.Simulation.Members;

/// <summary>
/// Runs what a member's process continues later, each as an event of its own. Every event gets a new context, so that nothing that was awaited in an
/// earlier one continues inside of the event that completes it.
/// </summary>
internal sealed class ProcessContext(IProcess life) : SynchronizationContext
{
    public override void Post(SendOrPostCallback d, object? state) => life.DoAfter(Scheduler.Microsecond, () => d(state));

    public override void Send(SendOrPostCallback d, object? state) => throw new NotSupportedException("a member waits for nothing inside of an event");

    public override SynchronizationContext CreateCopy() => this;
}
