using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io.Os;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>Calls <see cref="StatusEndpoints"/> with a member's peer credentials.</summary>
internal sealed class ReportCalls(ServerOptions options) : IReportCalls, IDisposable
{
    private const int ResponseBytesMax = 1 << 20;

    private readonly PeerHttp _http = new(TimeSpan.FromSeconds(1) + options.SafeTimeout, PeerTls.ForClient(options), options.LocalAddress);

    /// <summary>The lifecycle's dependencies in production: the real file system and clock, and this client.</summary>
    public LifecycleDependencies DependenciesWith(ILogger log) => new(
        options,
        OsFileSystem.Instance,
        new PeerCalls(_http, new PeerIdentity(MemberId.None, 0, InitialCluster.Advertised(options), options.ClaimedVersion)),
        this,
        TimeProvider.System,
        log);

    /// <inheritdoc/>
    public async Task<MemberReport> ReportAsync(string url, bool forRecovery, CancellationToken cancellation)
    {
        (HttpStatusCode status, byte[] body) = await SendAsync(url, forRecovery ? PeerPaths.Recovery : PeerPaths.Report, order: null, cancellation);
        try
        {
            return (status == HttpStatusCode.OK ? JsonSerializer.Deserialize(body, ReportJson.Default.MemberReport) : null)
                ?? throw new NotSupportedException($"status {(int)status}");
        }
        catch (JsonException e)
        {
            throw new NotSupportedException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    public async Task<string?> OrderAsync(string url, RecoveryOrder order, CancellationToken cancellation) =>
        await SendAsync(url, PeerPaths.Recovery, order, cancellation) is (not HttpStatusCode.OK, var body) ? Encoding.UTF8.GetString(body).TrimEnd() : null;

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private async Task<(HttpStatusCode, byte[])> SendAsync(string url, string path, RecoveryOrder? order, CancellationToken cancellation)
    {
        try
        {
            using HttpRequestMessage request = _http.NewRequest(order is null ? HttpMethod.Get : HttpMethod.Post, url, path);
            if (order is not null)
                request.Content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(order, ReportJson.Default.RecoveryOrder));

            using HttpResponseMessage response = await _http.Requests.SendAsync(request, cancellation);
            return (response.StatusCode, await PeerResponseReader.ReadAsync(response, ResponseBytesMax, cancellation));
        }
        catch (Exception e) when (e is HttpRequestException or IOException or FormatException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new PeerCallException(ConnectionErrorText.OfRequest(e, url), e);
        }
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.KebabCaseLower, UseStringEnumConverter = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(MemberReport))]
[JsonSerializable(typeof(RecoveryOrder))]
internal sealed partial class ReportJson : JsonSerializerContext;
