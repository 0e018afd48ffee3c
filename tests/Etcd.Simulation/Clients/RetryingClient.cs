using System.Globalization;
using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;
using Google.Protobuf;

namespace Etcd.Simulation.Clients;

/// <summary>
/// Writes through oncepb.KV, and takes every liberty that once.proto allows: attempts go to any member, overlap, lose their responses,
/// and arrive long after the write has ended.
/// </summary>
internal sealed class RetryingClient : Requester
{
    private const int RefusalsMax = 8;

    private readonly WideRequests _requests;
    private (ulong Index, long Revision)? _position;
    private int _values;
    private RetriedWrite? _write;

    // Attempts of the current write that may have had an effect, or may still have one.
    private int _open;
    private int _refusals;
    private bool _isUnsupported;

    public RetryingClient(SimCluster cluster, string name, SimRandom random)
        : base(cluster, name, random)
    {
        _requests = new WideRequests(cluster, random, _ => string.Create(CultureInfo.InvariantCulture, $"{name}.{++_values}"));
        User = cluster.Options.RightsRate > 0 ? SimAdministrator.SomeUser(random) : null;
    }

    public void Start() => Think();

    protected override void Think() =>
        Cluster.Scheduler.After(Random.LogUniform(Scheduler.Millisecond, SwarmOptions.Ticks(2 * Cluster.Options.ThinkMsMax)), () =>
        {
            if (Cluster.ClientsRun && (SomeMember() is not { } simMemberProcess || !(SignIn(simMemberProcess) || TrySend(simMemberProcess))))
                Think();
        });

    private SimMemberProcess? SomeMember() => Random.Pick(Cluster.Machines).SimMemberProcess is { IsServing: true } simMemberProcess ? simMemberProcess : null;

    private bool TrySend(SimMemberProcess simMemberProcess)
    {
        if (_write is null && !TryBeginWrite(simMemberProcess))
            return false;

        // Without the extensions, a member responds with Unimplemented.
        RetriedWrite write = _write!;
        if (_open == 0 && (_isUnsupported || !simMemberProcess.HasExtensions))
        {
            _write = null;
            Cluster.History.Failover.Count(FailoverPath.FellBack);
            Send(simMemberProcess, write.Kind, write.Request);
            return true;
        }

        if (!simMemberProcess.HasExtensions)
            return false;

        _open++;
        Send(new WriteAttempt(this, simMemberProcess, write, OnResponse));
        while (Random.Chance(0.3))
            Hedge(write);

        return true;
    }

    private bool TryBeginWrite(SimMemberProcess simMemberProcess)
    {
        if (_position is null && simMemberProcess.HasExtensions && !simMemberProcess.Machine.IsPaused)
            _position = simMemberProcess.Api.Position;

        if (_position is not { } since)
            return false;

        (RaftCommandKind kind, IMessage request) = _requests.Write([.. Cluster.History.Model.Leases.Take(3)]);
        var identity = new RetryableWrite(new UInt128(Random.NextBits(), Random.NextBits()), new LogIndex(since.Index));
        _write = new RetriedWrite(kind, request, identity with { SinceRevision = since.Revision }, Cluster.History.AcknowledgedIndex);
        (_open, _refusals, _isUnsupported) = (0, 0, false);
        return true;
    }

    /// <summary>Sends one more attempt, which the network may delay for seconds.</summary>
    private void Hedge(RetriedWrite write)
    {
        _open++;
        Cluster.Scheduler.After(Random.LogUniform(10 * Scheduler.Microsecond, 10 * Scheduler.Second), () =>
        {
            if (Cluster.ClientsRun && SomeMember() is { HasExtensions: true } simMemberProcess)
            {
                var attempt = new WriteAttempt(this, simMemberProcess, write, OnResponse);
                Submit(simMemberProcess, attempt, attempt.Send);
            }
        });
    }

    private void OnResponse(WriteAttempt attempt)
    {
        bool isDropped = Random.Chance(0.15);
        if (isDropped || !ReferenceEquals(attempt.Write, _write))
            return;

        MustSignIn = attempt.Error == EtcdErrors.InvalidAuthToken || attempt.Error == EtcdErrors.UserEmpty;
        _open -= attempt.HasNoEffect ? 1 : 0;
        _isUnsupported = attempt.Trailer == WriteTrailer.Unsupported;
        if (attempt.HasResult)
        {
            // An older position stays valid, and brings the next write closer to what members have forgotten.
            (_write, _position) = (null, Random.Chance(0.7) ? attempt.SimMemberProcess.Api.Position : _position);
        }
        else if (attempt.Error == EtcdErrors.PermissionDenied || (_open == 0 && attempt.Trailer == WriteTrailer.Stale))
        {
            (_write, _position) = (null, null);
        }
        else if (_open > 0 && attempt.Trailer is not null && ++_refusals >= RefusalsMax)
        {
            Cluster.History.Failover.Count(FailoverPath.Unknown);
            (_write, _position) = (null, null);
        }
    }
}
