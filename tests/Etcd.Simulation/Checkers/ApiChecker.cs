using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Simulation.Checkers;

/// <summary>
/// A call of a member's API that needs no place in the log: it was decided by the state after one of the entries that the member had applied between
/// the request and the answer.
/// </summary>
/// <param name="Client">The client's name.</param>
/// <param name="User">The user whose token the client showed; null for none.</param>
/// <param name="Member">The member's id.</param>
/// <param name="From">The entry that the member must have applied when it decided.</param>
/// <param name="Through">The last entry that the member had applied when the answer came.</param>
internal readonly record struct ApiCall(string Client, string? User, ulong Member, ulong From, ulong Through);

/// <summary>
/// Checks the answers of the API that do not come out of the log: reads, and refusals of requests that were never proposed. A call is allowed exactly
/// when the rights at its place allow it.
/// </summary>
internal sealed class ApiChecker(HistoryChecker history)
{
    /// <summary>Checks an answer to a read.</summary>
    /// <param name="call">The call.</param>
    /// <param name="request">The request.</param>
    /// <param name="notBefore">The lowest permitted revision.</param>
    /// <param name="revision">The revision in the answer's header.</param>
    /// <param name="answer">The answer without its header.</param>
    public void OnRange(ApiCall call, RangeRequest request, long notBefore, long revision, RangeResponse answer)
    {
        history.CheckRevision(call.Client, notBefore, revision);
        if (!Holds(call, state => state.Revision == revision && Refuse(call.User, state, request) is null))
        {
            throw new SimulationFailure(
                "access", $"{call.Client} ({call.User}) read {request} at {revision} of {call.Member:x}; nothing between {call.From} and {call.Through} allows that");
        }

        RangeResponse expected = history.Model.Read(request, revision);
        if (!expected.Equals(answer))
            throw new SimulationFailure("read", $"{call.Client} read {request} at {revision}: {answer}; it must be {expected}");

        history.OnRead(revision, linearizable: !request.Serializable);
    }

    /// <summary>Checks the refusal of a read.</summary>
    public void OnRangeRefused(ApiCall call, RangeRequest request, EtcdError error) =>
        Expect(call, error, state => Refuse(call.User, state, request), request.ToString());

    /// <summary>Checks whether a watch was created, or why not.</summary>
    public void OnWatch(ApiCall call, WatchCreateRequest create, EtcdError? error) =>
        Expect(
            call,
            error,
            state => state.Rights.Refuse(At(call.User, state), writes: false, create.Key.ToStringUtf8(), create.RangeEnd.ToStringUtf8()),
            create.ToString());

    /// <summary>Checks whether a request that only administrators may send was let through, or why not.</summary>
    public void OnAdminRequest(ApiCall call, string request, EtcdError? error) =>
        Expect(call, error, state => state.Rights.RefuseAdmin(At(call.User, state)), request);

    /// <summary>Checks the refusal of a write before it was proposed. Past keys of leases are not modelled, so any lease may have a foreign one.</summary>
    public void OnWriteRefused(ApiCall call, IMessage write, EtcdError error) => Expect(
        call,
        error,
        state => state.Rights.Refuse(At(call.User, state), write, lease => lease == 0 ? null : state.Rights.RefuseAdmin(At(call.User, state)))
            ?? (state.Rights.IsEnabled && call.User is null ? EtcdErrors.UserEmpty : null),
        $"{write}");

    /// <summary>Checks the refusal of a request that any signed-in user may send.</summary>
    public void OnUserRequestRefused(ApiCall call, string request, EtcdError error)
    {
        bool isNobody = call.User is null;
        Expect(call, error, state => state.Rights.IsEnabled && isNobody ? EtcdErrors.UserEmpty : null, request);
    }

    /// <summary>Checks that a member has raised its alarm when it refuses a request for lack of space.</summary>
    public void OnNoSpace(ApiCall call, string request)
    {
        ulong member = call.Member;
        if (!Holds(call, state => state.Full.Contains(member)))
            throw new SimulationFailure("space", $"{call.Client}: {member:x} has no space for {request}, and no alarm tells of it");
    }

    private static ModelCaller At(string? user, in ModelState state) => user is null ? new ModelCaller("", 0) : new ModelCaller(user, state.Rights.Revision);

    private static EtcdError? Refuse(string? user, in ModelState state, RangeRequest request) =>
        state.Rights.Refuse(At(user, state), writes: false, request.Key.ToStringUtf8(), request.RangeEnd.ToStringUtf8())
        ?? (request.Revision > 0 ? KvModel.RefusalAt(request.Revision, state.Revision, state.Compacted) : null);

    private void Expect(ApiCall call, EtcdError? error, Func<ModelState, EtcdError?> expected, string request)
    {
        bool isRight;
        if (error == EtcdErrors.InvalidAuthToken)
        {
            // A member forgets its tokens when it restarts or their user changes. The client then signs in again.
            isRight = call.User is not null && Holds(call, static state => state.Rights.IsEnabled);
        }
        else if (error == EtcdErrors.AuthOldRevision)
        {
            PermissionsModel first = history.StateAt(call.From).Rights;
            isRight = Holds(call, state => !ReferenceEquals(state.Rights, first));
        }
        else
        {
            isRight = Holds(call, state => expected(state) == error);
        }

        if (!isRight)
        {
            throw new SimulationFailure(
                "access",
                $"{call.Client} ({call.User}) asked {call.Member:x} for {request} and got {error?.Text ?? "success"}; "
                + $"nothing between {call.From} and {call.Through} leads to that");
        }
    }

    private bool Holds(ApiCall call, Func<ModelState, bool> condition)
    {
        for (ulong index = call.From; index <= call.Through; index++)
        {
            if (condition(history.StateAt(index)))
                return true;
        }

        return false;
    }
}
