using Etcd.Server.Admission;
using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Simulation.Mutations;

/// <summary>A state machine that forwards every call to another one; mutations override the calls that they corrupt.</summary>
internal abstract class WrappedStateMachine(IStateMachine inner) : IStateMachine
{
    public Func<ulong, Reservation?> Awaiting
    {
        set => inner.Awaiting = value;
    }

    public bool NeedsMaintenance => inner.NeedsMaintenance;

    public bool IsBacklogged => inner.IsBacklogged;

    public virtual ApplyOutcome? Apply(in Entry entry, out ulong requestId) => inner.Apply(entry, out requestId);

    public ApplyOutcome ApplyConfChange(in Entry entry, out ulong requestId, out ConfChange change) =>
        inner.ApplyConfChange(entry, out requestId, out change);

    public void Publish(LogIndex applied) => inner.Publish(applied);

    public void Abandon() => inner.Abandon();

    public TimeSpan Maintain() => inner.Maintain();
}
