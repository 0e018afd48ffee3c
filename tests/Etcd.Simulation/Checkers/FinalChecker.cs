using System.Text;
using Etcd.Server.Alarms;
using Etcd.Server.Apply;
using Etcd.Server.Auth;
using Etcd.Server.Storage;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Checkers;

/// <summary>Checks, once all members have applied the same entries, that each one's data equals the model's and that all hashes match.</summary>
internal static class FinalChecker
{
    public static void Check(SimCluster cluster)
    {
        KvModel model = cluster.History.Model;
        HistoryHash? first = null;
        foreach (Machine machine in cluster.Machines)
        {
            if (!cluster.Membership.IsMember(machine.Id) || machine.SimMemberProcess is not { } simMemberProcess)
                continue;

            CheckMembers(cluster, machine, simMemberProcess);
            CheckKeys(machine, simMemberProcess.Store, model);
            if (cluster.Machines.SelectMany(static m => m.RecoveredTerms).FirstOrDefault(terms => !simMemberProcess.History.AdmitsRequest(terms, out _)) is { } refused)
                throw new SimulationFailure("one history", $"{machine.Name} has {simMemberProcess.History.Header}, and takes {refused} for another history");

            CheckRights(machine, simMemberProcess.Api.Member.State.Auth.Current, cluster.History.Cluster.Rights);
            CheckAlarms(machine, simMemberProcess.Api.Member.State, cluster.History.Cluster);
            if (simMemberProcess.Api.Member.State.PreparedState.Value != cluster.History.Restores.Prepared)
                throw new SimulationFailure("final state", $"{machine.Name} could switch to {simMemberProcess.Api.Member.State.PreparedState}, not to {cluster.History.Restores.Prepared}");

            if (!simMemberProcess.Leases.List().Select(static lease => lease.Value).Order().SequenceEqual(model.Leases))
                throw new SimulationFailure("final state", $"{machine.Name} has other leases than it should");

            simMemberProcess.Store.HashKv(0, out HistoryHash hash, out _);
            first ??= hash;
            if (first.Value.Hash != hash.Hash && first.Value.CompactRevision == hash.CompactRevision)
                throw new SimulationFailure("final state", $"{machine.Name} hashes to {hash}, another member to {first}");
        }
    }

    private static void CheckMembers(SimCluster cluster, Machine machine, SimMemberProcess simMemberProcess)
    {
        if (!simMemberProcess.Raft.Configuration.Voters.Select(static v => v.Value).Order().SequenceEqual(cluster.Membership.Voters)
            || !simMemberProcess.Raft.Configuration.Learners.Select(static v => v.Value).Order().SequenceEqual(cluster.Membership.Learners)
            || !simMemberProcess.Members.Current.Members.Select(static m => m.Id).SequenceEqual(
                cluster.Membership.Voters.Concat(cluster.Membership.Learners).Order().Select(static id => new Etcd.Server.Primitives.MemberId(id))))
        {
            throw new SimulationFailure("final state", $"{machine.Name} knows other members than there are");
        }
    }

    private static void CheckRights(Machine machine, AuthSnapshot found, PermissionsModel expected)
    {
        bool isRight = found.IsEnabled == expected.IsEnabled && found.Revision == expected.Revision
            && found.Users.Count == expected.Users.Count
            && expected.Users.All(user => found.Users.TryGetValue(user.Key, out AuthUser? there) && there.Roles.SequenceEqual(user.Value))
            && found.Roles.Count == expected.Roles.Count
            && expected.Roles.All(role => found.Roles.TryGetValue(role.Key, out AuthRole? there)
                && there.Permissions.Select(AuthRecords.Message).SequenceEqual(role.Value.Values));
        if (!isRight)
            throw new SimulationFailure("final state", $"{machine.Name} has other users or rights than it should: revision {found.Revision}, not {expected.Revision}");
    }

    private static void CheckAlarms(Machine machine, StateMachine state, ClusterModel expected)
    {
        if (!state.Alarms.Raised.Where(static a => a.Kind == AlarmKind.NoSpace).Select(static a => a.Member.Value).SequenceEqual(expected.Full))
            throw new SimulationFailure("final state", $"{machine.Name} has other alarms than {string.Join(' ', expected.Full)}");
    }

    private static void CheckKeys(Machine machine, MvccStore store, KvModel model)
    {
        long count = 0;
        foreach (ModelVersion expected in model.Live)
        {
            string key = expected.Key;
            count++;
            if (!store.TryGet(Encoding.UTF8.GetBytes(key), out ReadOnlyMemory<byte> record, out _))
                throw new SimulationFailure("final state", $"{machine.Name} has lost {key} = {expected.Value}");

            var found = KeyValueFields.Parse(record.Span);
            if ((found.ModRevision, found.CreateRevision, found.Version, found.Lease.Value) != (expected.Modified, expected.Created, expected.Version, expected.Lease)
                || Encoding.UTF8.GetString(found.Value) != expected.Value)
            {
                throw new SimulationFailure("final state", $"{machine.Name} holds {key} at {found.ModRevision}, not {expected}");
            }
        }

        var result = new RangeResult();
        store.Range(new RangeQuery { Key = new byte[1], RangeEnd = new byte[1], CountOnly = true }, result);
        if (result.Count != count)
            throw new SimulationFailure("final state", $"{machine.Name} holds {result.Count} keys, not {count}");
    }
}
