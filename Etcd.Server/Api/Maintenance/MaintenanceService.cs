using System.Diagnostics;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Proposals;
using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Hashes;
using Etcd.Server.Storage.Revisions;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Api.Maintenance;

/// <summary>
/// etcdserverpb.Maintenance: status, hashes, snapshots, alarms, leadership transfer and downgrades.
/// </summary>
internal sealed class MaintenanceService(ApiContext api) : Protocol.Etcdserverpb.Maintenance.MaintenanceBase
{
    /// <inheritdoc/>
    public override async Task<StatusResponse> Status(StatusRequest request, ServerCallContext context)
    {
        await api.Auth.RequireUserAsync(context);
        Downgrade downgrade = api.Downgrades.Current;
        var response = new StatusResponse
        {
            Header = ResponseHeader.Message(api.Status, api.Status.Revision),
            Version = api.Status.ServerVersion,
            StorageVersion = EtcdVersion.StorageOf(api.Status.ClusterVersion) ?? "",
            Leader = api.Status.Leader.Value,
            RaftIndex = api.Status.Committed.Value,
            RaftAppliedIndex = api.Status.Applied.Value,
            RaftTerm = api.Status.Term.Value,
            DbSize = api.Status.StoreBytes,
            DbSizeInUse = api.Status.StoreBytesInUse,
            DbSizeQuota = api.Alarms.QuotaBytes,
            IsLearner = api.Status.IsLearner,
            DowngradeInfo = new DowngradeInfo { Enabled = downgrade.IsEnabled, TargetVersion = downgrade.Target },
        };
        if (api.Status.Leader.IsNone)
            response.Errors.Add(EtcdErrors.NoLeader.Text);

        if (api.Status.Outage is { IsStall: true } stall)
            response.Errors.Add(stall.Text);

        response.Errors.AddRange(api.Alarms.Raised.Select(AlarmText.Of));

        return response;
    }

    /// <summary>
    /// Lists, raises or clears alarms. Everything goes through the log, even lists: clients take a response as a sign that the
    /// cluster works.
    /// </summary>
    public override async Task<AlarmResponse> Alarm(AlarmRequest request, ServerCallContext context)
    {
        // A corrupt member cannot catch up, but must still disarm alarms.
        await (request.Action switch
        {
            AlarmRequest.Types.AlarmAction.Get => api.Auth.RequireUserAsync(context),
            AlarmRequest.Types.AlarmAction.Activate => api.Auth.RequireCurrentAdminAsync(context),
            _ => api.Auth.RequireAdminAsync(context),
        });

        if (request.Action == AlarmRequest.Types.AlarmAction.Activate && api.Status.Members.All(member => member.Id.Value != request.MemberID))
            api.Metadata.RequireCapacity(context.Memory());

        ApplyOutcome outcome = await api.ProposeAsync(
            RaftCommand.Create(RaftCommandKind.Alarm, request.ToByteArray(), api.Auth.UserNameBytes), context);
        AlarmResponse response = AlarmResponse.Parser.ParseFrom(outcome.Body.Span);
        response.Header = ResponseHeader.Message(api.Status, api.Status.Revision);
        return response;
    }

    /// <summary>Transfers leadership; only the leader accepts this.</summary>
    public override async Task<MoveLeaderResponse> MoveLeader(MoveLeaderRequest request, ServerCallContext context)
    {
        await api.Auth.RequireAdminAsync(context);
        TimeSpan left = context.Deadline == DateTime.MaxValue ? api.Options.RequestTimeout : context.Deadline - DateTime.UtcNow;
        TimeSpan timeout = left < api.Options.RequestTimeout ? left : api.Options.RequestTimeout;
        await api.Changes.MoveLeaderAsync(
            new MemberId(request.TargetID), timeout > TimeSpan.Zero ? timeout : TimeSpan.Zero, context.CancellationToken);
        return new MoveLeaderResponse();
    }

    /// <summary>Validates, starts or cancels a downgrade of the cluster by one minor version.</summary>
    public override async Task<DowngradeResponse> Downgrade(DowngradeRequest request, ServerCallContext context)
    {
        await api.Auth.RequireCurrentAdminAsync(context);
        CancellationToken cancellation = context.CancellationToken;
        string version = request.Action switch
        {
            DowngradeRequest.Types.DowngradeAction.Validate =>
                await api.Downgrades.ValidateAsync(request.Version, cancellation),
            DowngradeRequest.Types.DowngradeAction.Enable =>
                await api.Downgrades.EnableAsync(request.Version, cancellation),
            DowngradeRequest.Types.DowngradeAction.Cancel =>
                await api.Downgrades.CancelAsync(cancellation),
            _ => throw EtcdErrors.UnknownMethod.ToException(),
        };
        return new DowngradeResponse
        {
            Header = ResponseHeader.Message(api.Status, api.Status.Revision),
            Version = DowngradeRules.Short(version),
        };
    }

    /// <summary>Returns free space to the file system without blocking other requests.</summary>
    public override async Task<DefragmentResponse> Defragment(DefragmentRequest request, ServerCallContext context)
    {
        await api.Auth.RequireAdminAsync(context);
        try
        {
            await api.Metrics.MeasureDefragmentationAsync(api.Reads.DefragmentAsync).MayFailLate().WaitAsync(context.CancellationToken);
        }
        catch (IOException) when (api.Reads.Store.IsCorrupt)
        {
            throw CallErrors.Corrupt;
        }
        catch (IOException e)
        {
            throw new RpcException(new Status(StatusCode.ResourceExhausted, e.Message));
        }

        return new DefragmentResponse();
    }

    /// <summary>Streams the state as a database file; see <see cref="SnapshotStreamer"/>.</summary>
    public override async Task Snapshot(
        SnapshotRequest request, IServerStreamWriter<SnapshotResponse> responseStream, ServerCallContext context)
    {
        await api.Auth.RequireAdminAsync(context);
        ReserveExport(context);
        context.Memory().PinsFiles = true;
        await new SnapshotStreamer(api).StreamAsync(responseStream, context);
    }

    /// <summary>A hash of the whole state, except what differs between members.</summary>
    public override async Task<HashResponse> Hash(HashRequest request, ServerCallContext context)
    {
        await api.Auth.RequireAdminAsync(context);
        long began = Stopwatch.GetTimestamp();
        uint hash = await FullScanLimiter.RunAsync(
            async () =>
            {
                // Reserve only now: a call that waits for a slot must not pin the history.
                ReserveExport(context);
                using StateExport state = await api.Reads.ExportAsync();
                return await LongRunningWork.RunAsync(() => state.Hash(context.CancellationToken), context.CancellationToken);
            },
            context.CancellationToken);
        api.Metrics.Hashes.Observe(Stopwatch.GetElapsedTime(began));
        return new HashResponse { Header = ResponseHeader.Message(api.Status, api.Status.Revision), Hash = hash };
    }

    /// <summary>A hash of the keys' history up to a revision; equal on all members.</summary>
    public override async Task<HashKVResponse> HashKV(HashKVRequest request, ServerCallContext context)
    {
        await api.Auth.RequireAdminAsync(context);
        long began = Stopwatch.GetTimestamp();
        (ReadStatus status, HistoryHash hash, long revision) = await FullScanLimiter.RunAsync(
            () => api.Reads.Store.HashKvAsync(request.Revision, readsValues: true, context.CancellationToken), context.CancellationToken);
        if (status.ToError() is { } error)
            throw error.ToException();

        api.Metrics.HistoryHashes.Observe(Stopwatch.GetElapsedTime(began));
        return new HashKVResponse
        {
            Header = ResponseHeader.Message(api.Status, revision),
            Hash = hash.Hash,
            CompactRevision = hash.CompactRevision,
            HashRevision = hash.Revision,
        };
    }

    /// <summary>An export copies the leases and the metadata, and reads one segment of records at a time.</summary>
    private void ReserveExport(ServerCallContext context) => context.Memory().Hold(
        MemoryUse.Work,
        LogSegment.BlockBytes + Math.Min(api.Options.MaxRequestBytes, api.Admission.Budget.CallBytesMin / 2)
            + (api.Reads.Store.Records * 2) + (api.Leases.Count * 64L) + api.Metadata.UserBytes);
}
