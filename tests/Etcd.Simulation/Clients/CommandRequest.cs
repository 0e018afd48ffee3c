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
internal sealed class CommandRequest(Requester client, SimMemberProcess simMemberProcess, RaftCommandKind kind, IMessage what)
    : ProposedRequest(client, simMemberProcess, kind, what)
{
    // A member tries to raise its alarm for seven seconds. All requests that do not fit meanwhile wait for that.
    private const long AlarmTime = 7 * Scheduler.Second;

    private readonly long _asked = client.Cluster.Scheduler.Now;
    private ulong _askedAfter;
    private ulong _appliedBefore;
    private long _failedBefore;
    private bool _isFull;
    private bool _isFirstToMissRoom;

    private RaftCommandKind Kind => Command.Kind;

    public override void Send()
    {
        _appliedBefore = SimMemberProcess.Applied;
        _failedBefore = SimMemberProcess.Node.Metrics.ProposalsFailed.Value;
        _askedAfter = Cluster.History.AcknowledgedIndex;
        SpaceQuota quota = SimMemberProcess.Api.Member.Quota;
        _isFull = quota.UsedBytes >= quota.Bytes;
        _isFirstToMissRoom = !Cluster.History.LackedRoom(SimMemberProcess.Machine.Id, AlarmTime);
        if (What is LeaseRevokeRequest revoke)
            Cluster.History.OnRevoke(revoke.ID);

        base.Send();
    }

    protected override void Check(Task<ApplyOutcome> response)
    {
        if (response.IsCompletedSuccessfully)
        {
            OnDone(response.Result);
        }
        else
        {
            Error = ErrorOf(response, Client);
            OnError(Error);
        }
    }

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
        Cluster.History.OnAnswer(Client.Name, Command.Id, _askedAfter, outcome, null);
        if (Cluster.History.IsBeyondQuota(SimMemberProcess.Machine.Id, Command.Id))
            CheckAlarm();

        Cluster.Trace.Mix(11, Command.Id, (ulong)outcome.Revision);
        if (Cluster.Trace.IsOn)
            Cluster.Trace.Say(Client.Name, $"request {Command.Id:x} answered: revision {outcome.Revision}");

        if (_isFull && Kind is RaftCommandKind.Put or RaftCommandKind.LeaseGrant)
            throw new SimulationFailure("space", $"{Client.Name}: {SimMemberProcess.Machine.Name} had no space when it was asked for {Kind}, and did it");

        if (Kind is RaftCommandKind.Compaction or RaftCommandKind.Alarm)
            Cluster.Api.OnAdminRequest(Where(), Kind.ToString(), null);

        if (Kind == RaftCommandKind.Authenticate)
        {
            Client.Call = new CallContext(AuthenticateResponse.Parser.ParseFrom(outcome.Body.Span).Token);
            Client.MustSignIn = false;
        }

        OnAnswered();
    }

    private void OnError(EtcdError error)
    {
        Cluster.Trace.Mix(12, Command.Id, (ulong)error.Id);
        if (Cluster.Trace.IsOn)
            Cluster.Trace.Say(Client.Name, $"request {Command.Id:x} answered: {error.Text}");

        Cluster.History.Count(error);
        Client.MustSignIn = error == EtcdErrors.InvalidAuthToken || error == EtcdErrors.UserEmpty;
        if (HistoryChecker.ProvesNeverRan(error))
            Cluster.History.OnNeverRan(Command.Id);

        if (!IsVerdict(error))
        {
            Client.End(this);
            return;
        }

        if (Command.Id == 0)
            OnRefused(error);
        else
            Cluster.History.OnAnswer(Client.Name, Command.Id, _askedAfter, null, error);

        OnAnswered();
    }

    /// <summary>The member refused the request before it proposed anything.</summary>
    private void OnRefused(EtcdError error)
    {
        if (error == EtcdErrors.NoSpace)
        {
            CheckAlarm();
        }
        else if (Kind is RaftCommandKind.Compaction or RaftCommandKind.Alarm)
        {
            Cluster.Api.OnAdminRequest(Where(), Kind.ToString(), error);
        }
        else if (Kind is RaftCommandKind.Put or RaftCommandKind.DeleteRange or RaftCommandKind.Txn or RaftCommandKind.LeaseRevoke)
        {
            Cluster.Api.OnWriteRefused(Where(), What, error);
        }
        else
        {
            Cluster.Api.OnUserRequestRefused(Where(), Kind.ToString(), error);
        }
    }

    /// <summary>The member has no space: its alarm must be raised, unless it has tried in vain for long enough.</summary>
    private void CheckAlarm()
    {
        // The alarm's proposal fails early if the member is stalled, has lost its leader or was removed. Only the first two are counted.
        if (SimMemberProcess.Node.Metrics.ProposalsFailed.Value != _failedBefore || SimMemberProcess.IsRemoved)
            return;

        if (Cluster.History.ClocksAreRight && _isFirstToMissRoom && Cluster.Scheduler.Now - _asked < AlarmTime)
            Cluster.Api.OnNoSpace(Where(), Kind.ToString());
    }

    private ApiCall Where() => new(Client.Name, Call.Token is null ? null : Client.User, SimMemberProcess.Machine.Id.Value, _appliedBefore, SimMemberProcess.Applied);

    private void OnAnswered()
    {
        // An answer after the client's timeout still counts, but the client never sees it.
        Client.Answered++;
        Client.End(this);
    }
}
