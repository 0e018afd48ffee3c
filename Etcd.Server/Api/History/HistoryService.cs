using Etcd.Protocol.Historypb;
using Etcd.Server.Storage.Times;
using Grpc.Core;

namespace Etcd.Server.Api.History;

/// <summary>historypb.History: which revision was the newest at a time, and where the history is archived. Not part of etcd's protocol.</summary>
internal sealed class HistoryService(ApiContext api) : Protocol.Historypb.History.HistoryBase
{
    // The clocks of a client and a member may differ by this much.
    private const long FutureSeconds = 60;

    /// <summary>Answers after a linearizable read, so that everything written before the call counts.</summary>
    public override async Task<RevisionAtResponse> RevisionAt(RevisionAtRequest request, ServerCallContext context)
    {
        await api.Auth.RequireUserAsync(context);
        long now = api.Clock.GetUtcNow().ToUnixTimeSeconds();
        long time = request.Time == 0 ? now : request.Time;
        if (time < 0 || request.Ago < 0 || time > now + FutureSeconds)
            throw new RpcException(new Status(StatusCode.InvalidArgument, "the time must be in the past"));

        time = Math.Max(0, time - request.Ago);
        await api.Reads.LinearizeAsync(context.CancellationToken);
        TimeLookup found = api.Reads.Store.RevisionAt(time);
        return new RevisionAtResponse
        {
            Header = ResponseHeader.Message(api.Status, api.Status.Revision),
            Revision = found.Revision,
            LatestRevision = found.LatestRevision,
            Time = time,
            OldestTime = found.OldestSecond,
        };
    }

    /// <inheritdoc/>
    public override async Task<ArchiveLineageResponse> ArchiveLineage(ArchiveLineageRequest request, ServerCallContext context)
    {
        await api.Auth.RequireUserAsync(context);
        return new ArchiveLineageResponse
        {
            Header = ResponseHeader.Message(api.Status, api.Status.Revision),
            HasArchive = api.ArchiveLineage is not null,
            Lineage = api.ArchiveLineage?.Invoke() ?? "",
        };
    }
}
