using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Etcd.Server.Api.Kv;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Clients;

/// <summary>A read through the API: of a key or a range, now or at a past revision, with the rights of the client's user.</summary>
internal sealed class RangeRead(Requester client, SimMemberProcess simMemberProcess, RangeRequest request) : ClientRequest
{
    private readonly SimCluster _cluster = client.Cluster;
    private readonly CallContext _call = new(client.Call.Token);
    private Task<RangeExchange>? _answer;
    private long _notBefore;
    private ulong _from;

    public void Send()
    {
        _notBefore = request.Serializable ? simMemberProcess.ShownRevision : _cluster.History.AcknowledgedRevision;
        _from = request.Serializable ? simMemberProcess.Applied : Math.Max(simMemberProcess.Applied, _cluster.History.AcknowledgedIndex);
        if (_cluster.Trace.IsOn)
            _cluster.Trace.Say(client.Name, $"reads {request} from {simMemberProcess.Machine.Name}, not before revision {_notBefore}");

        _answer = simMemberProcess.Api.RangeAsync(request, _call);
    }

    public override bool IsOver()
    {
        if (_answer is not { IsCompleted: true } answer)
            return false;

        if (answer.IsCompletedSuccessfully)
        {
            OnAnswer(answer.Result);
        }
        else
        {
            Error = ErrorOf(answer, client);
            OnError(Error);
        }

        client.End(this);
        return true;
    }

    public override void Lost() => client.End(this);

    private void OnAnswer(RangeExchange exchange)
    {
        long revision = exchange.Result.Revision;
        var response = new RangeResponse { Count = exchange.Result.Count, More = exchange.Result.More };
        foreach (ReadOnlyMemory<byte> record in exchange.Result.Kvs)
            response.Kvs.Add(KeyValue.Parser.ParseFrom(record.Span));

        _cluster.Trace.Mix(15, simMemberProcess.Machine.Id.Value, (ulong)revision, (ulong)response.Count);
        if (_cluster.Trace.IsOn)
            _cluster.Trace.Say(client.Name, $"has read {response.Count} keys from {simMemberProcess.Machine.Name} at revision {revision}");

        _cluster.Api.OnRange(Where(), request, _notBefore, revision, response);
        simMemberProcess.ShownRevision = Math.Max(simMemberProcess.ShownRevision, revision);
        client.MustSignIn = false;
        client.Answered++;
    }

    private void OnError(EtcdError error)
    {
        _cluster.Trace.Mix(16, simMemberProcess.Machine.Id.Value, (ulong)error.Id);
        if (_cluster.Trace.IsOn)
            _cluster.Trace.Say(client.Name, $"could not read from {simMemberProcess.Machine.Name}: {error.Text}");

        _cluster.History.Count(error);
        client.MustSignIn = error == EtcdErrors.InvalidAuthToken || error == EtcdErrors.UserEmpty;
        if (error.Id is EtcdErrorId.Compacted or EtcdErrorId.FutureRevision or EtcdErrorId.UserEmpty or EtcdErrorId.PermissionDenied
            or EtcdErrorId.AuthOldRevision or EtcdErrorId.InvalidAuthToken)
        {
            _cluster.Api.OnRangeRefused(Where(), request, error);
            client.Answered++;
        }
    }

    private ApiCall Where() => new(client.Name, _call.Token is null ? null : client.User, simMemberProcess.Machine.Id.Value, _from, simMemberProcess.Applied);
}
