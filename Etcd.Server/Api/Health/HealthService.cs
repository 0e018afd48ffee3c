using Etcd.Protocol.Health;
using Etcd.Server.Api.Calls;
using Grpc.Core;
using ServingStatus = Etcd.Protocol.Health.HealthCheckResponse.Types.ServingStatus;

namespace Etcd.Server.Api.Health;

/// <summary>
/// grpc.health.v1, with grpc-go's responses for unknown service names. As in etcd, there is one service, the whole server. It is always
/// SERVING, because calls wait until the member has started.
/// </summary>
internal sealed class HealthService(ApiContext api) : Protocol.Health.Health.HealthBase
{
    private const string WholeServer = "";

    /// <inheritdoc/>
    public override Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context) =>
        request.Service == WholeServer
            ? Task.FromResult(new HealthCheckResponse { Status = ServingStatus.Serving })
            : throw new RpcException(new Status(StatusCode.NotFound, "unknown service"));

    /// <inheritdoc/>
    public override Task<HealthListResponse> List(HealthListRequest request, ServerCallContext context) => Task.FromResult(new HealthListResponse
    {
        Statuses = { [WholeServer] = new HealthCheckResponse { Status = ServingStatus.Serving } },
    });

    /// <inheritdoc/>
    public override async Task Watch(
        HealthCheckRequest request, IServerStreamWriter<HealthCheckResponse> responseStream, ServerCallContext context)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, api.Stopping);
        try
        {
            ServingStatus status = request.Service == WholeServer ? ServingStatus.Serving : ServingStatus.ServiceUnknown;
            await responseStream.SendAsync(new HealthCheckResponse { Status = status }, ended.Token);

            // The status never changes, and no services are added later.
            await Task.Delay(Timeout.Infinite, ended.Token);
        }
        catch (OperationCanceledException)
        {
            throw new RpcException(new Status(StatusCode.Cancelled, "Stream has ended."));
        }
    }
}
