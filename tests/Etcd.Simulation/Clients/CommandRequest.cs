using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Quota;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;
using Google.Protobuf;

namespace Etcd.Simulation.Clients;

/// <summary>A request that goes through the log: a write, or a change of users or alarms.</summary>
internal sealed class CommandRequest(Requester client, Life life, RaftCommandKind kind, IMessage what) : ClientRequest
{
    // A member tries to raise its alarm for seven seconds. All requests that do not fit meanwhile wait for that.
    private const long AlarmTime = 7 * Scheduler.Second;

    // More bytes than any request needs.
    private const int Room = 8000;

    private readonly RaftCommand _command = RaftCommand.Create(kind, what.ToByteArray());
    private readonly SimCluster _cluster = client.Cluster;
    private readonly long _asked = client.Cluster.Scheduler.Now;
    private readonly CallContext _call = client.Call;
    private Task<ApplyOutcome>? _answer;
    private ulong _askedAfter;
    private ulong _appliedBefore;
    private bool _isFull;
    private bool _isFirstToMissRoom;

    public void Send()
    {
        _appliedBefore = life.Applied;
        _askedAfter = _cluster.History.AcknowledgedIndex;
        SpaceQuota quota = life.Api.Member.Quota;
        _isFull = quota.UsedBytes >= quota.Bytes;
        _isFirstToMissRoom = !_cluster.History.LackedRoom(life.Machine.Id, AlarmTime);
        if (quota.UsedBytes + Room >= quota.Bytes)
            _cluster.History.OnLackOfRoom(life.Machine.Id);

        if (what is LeaseRevokeRequest revoke)
            _cluster.History.OnRevoke(revoke.ID);

        _answer = life.Api.SendAsync(_command, _call);
        _cluster.Trace.Mix(10, life.Machine.Id.Value, _command.Id, (ulong)kind);
        if (_cluster.Trace.IsOn)
            _cluster.Trace.Say(client.Name, $"asks {life.Machine.Name}: {kind} {what} (request {_command.Id:x})");
    }

    public override bool IsOver()
    {
        if (_answer is not { IsCompleted: true } answer)
            return false;

        if (answer.IsCompletedSuccessfully)
        {
            OnDone(answer.Result);
        }
        else
        {
            Error = ErrorOf(answer, client);
            OnError(Error);
        }

        return true;
    }

    public override void Lost() => client.End(this);

    /// <summary>
    /// Whether the state machine decided the refusal when it applied the command. After any other error, the outcome is unknown.
    /// </summary>
    private static bool IsVerdict(EtcdError error) =>
        error == EtcdErrors.Compacted || error == EtcdErrors.FutureRevision
        || error == EtcdErrors.LeaseNotFound || error == EtcdErrors.LeaseExists || error == EtcdErrors.NoSpace || IsAboutUsers(error);

    private static bool IsAboutUsers(EtcdError error) => error.Id is EtcdErrorId.UserEmpty or EtcdErrorId.PermissionDenied or EtcdErrorId.AuthOldRevision
        or EtcdErrorId.UserNotFound or EtcdErrorId.UserAlreadyExists or EtcdErrorId.RoleNotFound or EtcdErrorId.RoleAlreadyExists
        or EtcdErrorId.RoleNotGranted or EtcdErrorId.PermissionNotGranted or EtcdErrorId.RootUserNotExist or EtcdErrorId.RootRoleNotExist
        or EtcdErrorId.InvalidAuthManagement or EtcdErrorId.AuthNotEnabled or EtcdErrorId.AuthFailed or EtcdErrorId.InvalidAuthToken;

    private void OnDone(ApplyOutcome outcome)
    {
        _cluster.History.OnAnswer(client.Name, life.Machine.Id, _command.Id, _askedAfter, outcome, null);
        _cluster.Trace.Mix(11, _command.Id, (ulong)outcome.Revision);
        if (_cluster.Trace.IsOn)
            _cluster.Trace.Say(client.Name, $"request {_command.Id:x} answered: revision {outcome.Revision}");

        if (_isFull && kind is RaftCommandKind.Put or RaftCommandKind.LeaseGrant)
            throw new SimulationFailure("space", $"{client.Name}: {life.Machine.Name} had no space when it was asked for {kind}, and did it");

        if (kind is RaftCommandKind.Compaction or RaftCommandKind.Alarm)
            _cluster.Api.OnAdminRequest(Where(), kind.ToString(), null);

        if (kind == RaftCommandKind.Authenticate)
        {
            client.Call = new CallContext(AuthenticateResponse.Parser.ParseFrom(outcome.Body.Span).Token);
            client.MustSignIn = false;
        }

        OnAnswered();
    }

    private void OnError(EtcdError error)
    {
        _cluster.Trace.Mix(12, _command.Id, (ulong)error.Id);
        if (_cluster.Trace.IsOn)
            _cluster.Trace.Say(client.Name, $"request {_command.Id:x} answered: {error.Text}");

        _cluster.History.Count(error);
        client.MustSignIn = error == EtcdErrors.InvalidAuthToken || error == EtcdErrors.UserEmpty;
        if (HistoryChecker.ProvesNeverRan(error))
            _cluster.History.OnNeverRan(_command.Id);

        if (!IsVerdict(error))
        {
            client.End(this);
            return;
        }

        if (_command.Id == 0)
        {
            OnRefused(error);
        }
        else
        {
            _cluster.History.OnAnswer(client.Name, life.Machine.Id, _command.Id, _askedAfter, null, error);
            if (_cluster.History.IsBeyondQuota(life.Machine.Id, _command.Id))
                CheckAlarm();
        }

        OnAnswered();
    }

    /// <summary>The member refused the request before it proposed anything.</summary>
    private void OnRefused(EtcdError error)
    {
        if (error == EtcdErrors.NoSpace)
        {
            CheckAlarm();
        }
        else if (kind is RaftCommandKind.Compaction or RaftCommandKind.Alarm)
        {
            _cluster.Api.OnAdminRequest(Where(), kind.ToString(), error);
        }
        else
        {
            _cluster.Api.OnUserRequestRefused(Where(), kind.ToString(), error);
        }
    }

    /// <summary>The member has no space: its alarm must be raised, unless it has tried in vain for long enough.</summary>
    private void CheckAlarm()
    {
        if (_cluster.History.ClocksAreRight && _isFirstToMissRoom && _cluster.Scheduler.Now - _asked < AlarmTime)
            _cluster.Api.OnNoSpace(Where(), kind.ToString());
    }

    private ApiCall Where() => new(client.Name, _call.Token is null ? null : client.User, life.Machine.Id.Value, _appliedBefore, life.Applied);

    private void OnAnswered()
    {
        // An answer after the client's timeout still counts, but the client never sees it.
        client.Answered++;
        client.End(this);
    }
}
