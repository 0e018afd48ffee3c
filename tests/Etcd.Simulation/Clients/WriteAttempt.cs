using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Members;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Simulation.Clients;

/// <summary>What all attempts of a write share.</summary>
/// <param name="Kind">Its method.</param>
/// <param name="Request">Its request.</param>
/// <param name="Identity">Its id and position.</param>
/// <param name="AskedAfter">The highest index of an answered command before the first attempt.</param>
internal sealed record RetriedWrite(RaftCommandKind Kind, IMessage Request, RetryableWrite Identity, ulong AskedAfter);

/// <summary>One call of oncepb.KV. Its response is held to once.proto, even if the client no longer waits for it.</summary>
internal sealed class WriteAttempt(Requester client, SimMemberProcess simMemberProcess, RetriedWrite write, Action<WriteAttempt> responded)
    : ProposedRequest(client, simMemberProcess, write.Kind, write.Request)
{
    private bool _hasWaited;

    public RetriedWrite Write => write;

    /// <summary>The value of <see cref="WriteTrailer.Key"/>; null without one.</summary>
    public string? Trailer { get; private set; }

    /// <summary>Whether the response is the result of the write.</summary>
    public bool HasResult => Response is { IsCompletedSuccessfully: true } || Trailer == WriteTrailer.Final;

    /// <summary>Whether the response promises that this attempt never enters the log.</summary>
    public bool HasNoEffect => Trailer is null
        ? HistoryChecker.ProvesNeverRan(Error) || Error == EtcdErrors.InvalidAuthToken || Error == EtcdErrors.NoSpace
        : Trailer is WriteTrailer.Stale or WriteTrailer.Unsupported;

    private FailoverChecker Failover => Cluster.History.Failover;

    public override void Send()
    {
        Command.Retryable = write.Identity;
        base.Send();
        _hasWaited = !Response!.IsCompleted;
    }

    protected override void Check(Task<ApplyOutcome> response)
    {
        ApplyOutcome? outcome = response.IsCompletedSuccessfully ? response.Result : null;
        if (response.Exception?.GetBaseException() is RpcException failed && failed.Trailers.GetValue(WriteTrailer.Key) is { } trailer)
            (Trailer, Error) = (trailer, EtcdErrors.TryFromText(failed.Status.Detail, out EtcdError? error) ? error : null);
        else if (outcome is null)
            Error = ErrorOf(response, Client);

        Cluster.Trace.Mix(11, Command.Id, (ulong)(outcome?.Revision ?? 0));
        if (Cluster.Trace.IsOn)
            Cluster.Trace.Say(Client.Name, $"request {Command.Id:x} answered: {outcome?.Revision} {Trailer} {Error?.Text}");

        if (HasResult)
            CheckResult(outcome);

        if (HasNoEffect)
            Cluster.History.OnNeverRan(Command.Id);

        if (Trailer is not null)
            CheckTrailer(Trailer);

        if (!Call.CancellationToken.IsCancellationRequested)
            responded(this);

        Client.End(this);
    }

    private void CheckResult(ApplyOutcome? outcome)
    {
        ulong applied = Failover.AppliedAttempt(write.Identity.Id);
        Cluster.History.OnWriteResult(Client.Name, applied, write.AskedAfter, outcome, Error);
        Failover.Count(applied == Command.Id ? FailoverPath.Applied : _hasWaited ? FailoverPath.Joined : FailoverPath.Recalled);
        if (Cluster.History.IsBeyondQuota(SimMemberProcess.Machine.Id, applied))
            Failover.Count(FailoverPath.BeyondQuota);
    }

    private void CheckTrailer(string trailer)
    {
        Failover.Count(Enum.Parse<FailoverPath>(trailer, ignoreCase: true));
        bool isJustified = trailer switch
        {
            // Responses are small here, so only a change of user or a small heap hides one.
            WriteTrailer.Lost => Failover.AppliedAttempt(write.Identity.Id) != Command.Id && Cluster.Options is { RightsRate: > 0 } or { HeapBytesMin: > 0 },
            WriteTrailer.Unsupported => Cluster.Options.EtcdShare > 0,
            WriteTrailer.Final => Error is not null,
            _ => true,
        };
        if (!isJustified)
            throw new SimulationFailure("trailer", $"{Client.Name}: {SimMemberProcess.Machine.Name} has no reason to call request {Command.Id:x} {trailer}");
    }
}
