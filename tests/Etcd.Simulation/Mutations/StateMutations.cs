using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Apply;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Etcd.Server.Raft;
using Etcd.Simulation.Members;
using Google.Protobuf;

namespace Etcd.Simulation.Mutations;

/// <summary>A member ignores the auth revision: it applies requests of users who were identified before the rights changed.</summary>
internal sealed class StalePermissions : Mutation
{
    public override IStateMachine Wrap(Machine machine, IStateMachine state, AuthStore auth) => new State(state, auth);

    private sealed class State(IStateMachine inner, AuthStore auth) : WrappedStateMachine(inner)
    {
        public override ApplyOutcome? Apply(in Entry entry, out ulong requestId)
        {
            if (entry.Data.IsEmpty)
                return base.Apply(entry, out requestId);

            InternalRaftRequest command = InternalRaftRequest.Parser.ParseFrom(entry.Data.Span);
            if (command.Header is { AuthRevision: > 0 } header)
                header.AuthRevision = auth.Current.Revision;

            return base.Apply(new Entry(entry.Term, entry.Index, entry.Type, command.ToByteArray()), out requestId);
        }
    }
}

/// <summary>A member without space refuses writes that are already in the log, which the others carry out.</summary>
internal sealed class RefuseCommitted : Mutation
{
    public override IStateMachine Wrap(Machine machine, IStateMachine state, AuthStore auth) => new State(state, machine);

    private sealed class State(IStateMachine inner, Machine machine) : WrappedStateMachine(inner)
    {
        public override ApplyOutcome? Apply(in Entry entry, out ulong requestId)
        {
            if (machine.SimMemberProcess?.Api.Member is not { Quota: { IsLimited: true } quota } member || quota.UsedBytes < quota.Bytes || entry.Data.IsEmpty)
                return base.Apply(entry, out requestId);

            var command = CommandReader.Read(entry.Data);
            if (command.Field is not (CommandFields.Put or CommandFields.Txn))
                return base.Apply(entry, out requestId);

            requestId = command.RequestId;
            return new ApplyOutcome(EtcdErrors.NoSpace, member.Store.WorkingRevision);
        }
    }
}

/// <summary>
/// Progress notifications are sent ahead of events that are still waiting for a slow client (etcd issue 15220), which then skips these when it
/// resumes.
/// </summary>
internal sealed class ProgressFirst : Mutation
{
    public override void Send(List<WatchResponse> responses)
    {
        WatchResponse[] sorted = [.. responses.OrderBy(static r => r is { Created: false, Canceled: false, Events.Count: 0 } ? 0 : 1)];
        responses.Clear();
        responses.AddRange(sorted);
    }
}
