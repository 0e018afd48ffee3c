using System.Text;
using Etcd.Protocol.Errors;
using Etcd.Server.Storage;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Clients;

/// <summary>A linearizable read of one key below the API, so without a user.</summary>
internal sealed class KeyRead(Requester client, SimMemberProcess simMemberProcess, string key) : ClientRequest
{
    private readonly SimCluster _cluster = client.Cluster;
    private readonly long _notBefore = client.Cluster.History.AcknowledgedRevision;
    private Task? _confirmed;

    /// <summary>Reads what the member shows now: a serializable read, which must never go back.</summary>
    public static void AtOnce(Requester client, SimMemberProcess simMemberProcess, string key)
    {
        (long revision, (long, string)? found) = Look(simMemberProcess.Store, key);
        client.Cluster.History.OnRead(client.Name, key, simMemberProcess.ShownRevision, revision, found, linearizable: false);
        simMemberProcess.ShownRevision = revision;
        client.Answered++;
    }

    public void Send()
    {
        if (_cluster.Trace.IsOn)
            _cluster.Trace.Say(client.Name, $"reads {key} from {simMemberProcess.Machine.Name}, not before revision {_notBefore}");

        _confirmed = simMemberProcess.Node.LinearizeAsync(CancellationToken.None).AsTask();
    }

    public override bool IsOver()
    {
        if (_confirmed is not { IsCompleted: true } confirmed)
            return false;

        if (!confirmed.IsCompletedSuccessfully)
        {
            if (confirmed.Exception?.GetBaseException() is { } why and not EtcdErrorException and not OperationCanceledException)
                throw new SimulationFailure("answer", $"{client.Name}: an exception that is no answer", why);

            client.End(this);
            return true;
        }

        (long revision, (long, string)? found) = Look(simMemberProcess.Store, key);
        _cluster.Trace.Mix(13, simMemberProcess.Machine.Id.Value, (ulong)revision);
        if (_cluster.Trace.IsOn)
            _cluster.Trace.Say(client.Name, $"has read {key} from {simMemberProcess.Machine.Name} at revision {revision}");

        _cluster.History.OnRead(client.Name, key, _notBefore, revision, found, linearizable: true);
        simMemberProcess.ShownRevision = Math.Max(simMemberProcess.ShownRevision, revision);
        client.Answered++;
        client.End(this);
        return true;
    }

    public override void Lost() => client.End(this);

    private static (long Revision, (long Modified, string Value)? Found) Look(MvccStore store, string key)
    {
        if (!store.TryGet(Encoding.UTF8.GetBytes(key), out ReadOnlyMemory<byte> record, out long revision))
            return (revision, null);

        var fields = KeyValueFields.Parse(record.Span);
        return (revision, (fields.ModRevision, Encoding.UTF8.GetString(fields.Value)));
    }
}
