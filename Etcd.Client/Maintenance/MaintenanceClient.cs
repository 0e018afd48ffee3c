using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Restorepb;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>Maintenance operations. Namespaces do not apply.</summary>
internal sealed class MaintenanceClient(EtcdConnection connection) : IEtcdMaintenance
{
    private readonly CallExecutor _callExecutor = connection.CallExecutor;

    public async ValueTask<EtcdMemberStatus> GetStatusAsync(string endpoint, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        StatusResponse status = await AtAsync(endpoint, RpcMethods.Status, new StatusRequest(), options, cancellationToken).ConfigureAwait(false);
        return EtcdMemberStatus.From(status);
    }

    public async ValueTask DefragmentAsync(string endpoint, EtcdCallOptions? options, CancellationToken cancellationToken) =>
        await AtAsync(endpoint, RpcMethods.Defragment, new DefragmentRequest(), options, cancellationToken).ConfigureAwait(false);

    public async ValueTask<EtcdHashKv> GetHashKvAsync(
        string endpoint, long revision, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        var request = new HashKVRequest { Revision = revision };
        HashKVResponse hash = await AtAsync(endpoint, RpcMethods.HashKv, request, options, cancellationToken).ConfigureAwait(false);
        return new EtcdHashKv(EtcdHeader.From(hash.Header), hash.Hash, hash.HashRevision, hash.CompactRevision);
    }

    public async ValueTask<uint> GetHashAsync(string endpoint, EtcdCallOptions? options, CancellationToken cancellationToken) =>
        (await AtAsync(endpoint, RpcMethods.Hash, new HashRequest(), options, cancellationToken).ConfigureAwait(false)).Hash;

    public async ValueTask<EtcdSnapshotStream> SnapshotAsync(string? endpoint, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        TimeSpan timeout = options?.Timeout ?? Timeout.InfiniteTimeSpan;
        DateTime deadline = _callExecutor.DeadlineOf(new EtcdCallOptions { Timeout = timeout });
        bool requireLeader = options?.RequireLeader ?? connection.Options.RequireLeader;
        var tried = new List<Endpoint>();
        bool mayRenewToken = connection.Tokens.CanRenew && connection.Options.Retry.MaxRetries != 0;
        while (true)
        {
            Endpoint picked = endpoint is null ? connection.Pool.Enter(tried) : connection.Pool.EnterAt(endpoint);
            tried.Add(picked);
            var snapshot = new EtcdSnapshotStream(picked);
            try
            {
                await snapshot.OpenAsync(connection.CallExecutor, requireLeader, deadline, cancellationToken).ConfigureAwait(false);
                return snapshot;
            }
            catch (EtcdException e) when (mayRenewToken && e.Advice == RetryAdvice.WithNewToken)
            {
                mayRenewToken = false;
                tried.Remove(picked);
                await snapshot.DisposeAsync().ConfigureAwait(false);
            }
            catch (EtcdException e) when (endpoint is null && e.Advice != RetryAdvice.No && connection.Pool.HasUntried(tried))
            {
                await snapshot.DisposeAsync().ConfigureAwait(false);
            }
            catch
            {
                await snapshot.DisposeAsync().ConfigureAwait(false);
                throw;
            }
        }
    }

    public async ValueTask<EtcdPreparedRestore> PrepareRestoreAsync(Stream snapshot, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        if (!snapshot.CanRead)
            throw new ArgumentException("The stream cannot be read.", nameof(snapshot));

        var upload = new SnapshotUpload(snapshot, _callExecutor.DeadlineOf(StagedRestore.WithoutTimeout(options)));
        try
        {
            PrepareResponse? prepared = await _callExecutor.RunAsync(
                upload, options?.RequireLeader ?? connection.Options.RequireLeader, cancellationToken).ConfigureAwait(false);
            upload.ReadFailure?.Throw();
            return await StagedRestore.CreateAsync(connection, prepared!, cancellationToken).ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.Code == StatusCode.Unimplemented)
        {
            throw new EtcdException(new Failure
            {
                Message = $"{e.Endpoint} runs etcd, which cannot restore into the running cluster. "
                    + "Restore the snapshot into new data directories instead.",
                Code = e.Code,
                Cause = e,
                Endpoint = e.Endpoint,
            });
        }
    }

    public ValueTask<IReadOnlyList<EtcdAlarm>> ListAlarmsAsync(EtcdCallOptions? options, CancellationToken cancellationToken) =>
        AlarmAsync(RpcMethods.AlarmList, AlarmRequest.Types.AlarmAction.Get, default, options, cancellationToken);

    public async ValueTask RaiseAlarmAsync(EtcdAlarm alarm, EtcdCallOptions? options, CancellationToken cancellationToken) =>
        await AlarmAsync(RpcMethods.Alarm, AlarmRequest.Types.AlarmAction.Activate, alarm, options, cancellationToken).ConfigureAwait(false);

    public async ValueTask<IReadOnlyList<EtcdAlarm>> DisarmAlarmAsync(EtcdAlarm alarm, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        // The server disarms only an exact match.
        IEnumerable<EtcdAlarm> matches = alarm is { MemberId: not 0, Type: not EtcdAlarmType.None }
            ? [alarm]
            : (await ListAlarmsAsync(options, cancellationToken).ConfigureAwait(false)).Where(active =>
                (alarm.MemberId == 0 || active.MemberId == alarm.MemberId) && (alarm.Type == EtcdAlarmType.None || active.Type == alarm.Type));
        var disarmed = new List<EtcdAlarm>();
        foreach (EtcdAlarm match in matches)
        {
            disarmed.AddRange(await AlarmAsync(
                RpcMethods.Alarm, AlarmRequest.Types.AlarmAction.Deactivate, match, options, cancellationToken).ConfigureAwait(false));
        }
        return disarmed;
    }

    public async ValueTask MoveLeaderAsync(ulong memberId, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        EtcdException? refused = null;
        foreach (Endpoint endpoint in connection.Pool.All)
        {
            try
            {
                var request = new MoveLeaderRequest { TargetID = memberId };
                await _callExecutor.CallAtAsync(endpoint.Address.Text, RpcMethods.MoveLeader, request, options, cancellationToken)
                    .ConfigureAwait(false);
                return;
            }
            catch (EtcdException e) when (e.ErrorId == EtcdErrorId.NotLeader || (e.Advice == RetryAdvice.Always && !e.OutcomeUnknown))
            {
                // "Not the leader" says more than a connection failure, so prefer to report that.
                refused = refused?.ErrorId == EtcdErrorId.NotLeader ? refused : e;
            }
        }

        throw refused ?? new EtcdException("There is no endpoint.");
    }

    public async ValueTask<string> DowngradeAsync(
        EtcdDowngradeAction action, string version, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        var request = new DowngradeRequest { Action = (DowngradeRequest.Types.DowngradeAction)action, Version = Argument.Required(version) };
        return (await _callExecutor.CallAsync(RpcMethods.Downgrade, request, options, cancellationToken).ConfigureAwait(false)).Version;
    }

    private async ValueTask<IReadOnlyList<EtcdAlarm>> AlarmAsync(
        Rpc<AlarmRequest, AlarmResponse> rpc,
        AlarmRequest.Types.AlarmAction action,
        EtcdAlarm alarm,
        EtcdCallOptions? options,
        CancellationToken cancellation)
    {
        var request = new AlarmRequest { Action = action, MemberID = alarm.MemberId, Alarm = (AlarmType)alarm.Type };
        AlarmResponse response = await _callExecutor.CallAsync(rpc, request, options, cancellation).ConfigureAwait(false);
        return [.. response.Alarms.Select(raised => new EtcdAlarm(raised.MemberID, (EtcdAlarmType)raised.Alarm))];
    }

    private ValueTask<TResponse> AtAsync<TRequest, TResponse>(
        string endpoint, Rpc<TRequest, TResponse> rpc, TRequest request, EtcdCallOptions? options, CancellationToken cancellation)
        where TRequest : class
        where TResponse : class
    {
        ArgumentException.ThrowIfNullOrEmpty(endpoint);
        return _callExecutor.CallAtAsync(endpoint, rpc, request, options, cancellation);
    }
}
