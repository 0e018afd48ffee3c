using Etcd.Protocol.Errors;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Http;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>
/// Serves the client and metrics ports while no member is running: a new member waits for the others, or an existing one is idle. It
/// responds like a member without a leader, because scripts and orchestrators start the next member only when this one is alive.
/// </summary>
internal static class WaitingServer
{
    public static WebApplication Build(ServerOptions options, ILoggerFactory logging, Func<(MemberState State, MemberReport? Withdrawn)> status)
    {
        EtcdUrl[] urls = [.. options.ListenClientUrls, .. options.ListenClientHttpUrls, .. options.ListenMetricsUrls];
        WebApplication app = ClientServer.NewBuilder(logging, urls, options, ClientTls.For(options, urls)).Build();
        app.Run(http => AnswerAsync(http, options.ClaimedVersion.Server, status()));
        return app;
    }

    private static Task AnswerAsync(HttpContext http, string version, (MemberState State, MemberReport? Withdrawn) status)
    {
        if (CallStatus.IsCall(http.Request))
            return CallStatus.EndAsync(http, EtcdErrors.NoLeader.ToStatus());

        return http.Request.Path.Value switch
        {
            "/version" => VersionEndpoint.Handle(http, version, clusterVersion: null),
            "/health" => HealthEndpoint.ReplyAsync(http, http.Request.Query["serializable"] == "true" ? "" : HealthEndpoint.NoLeader),
            "/livez" or "/livez/serializable_read" => HttpResponses.TextAsync(http, "ok\n"),
            "/metrics" => HttpResponses.TextAsync(
                http,
                MetricsPage.WriteIdle(status.State, status.Withdrawn is { Damage: null } data ? (data.RevisionMax(), data.LastWrite) : null),
                PrometheusWriter.ContentType),
            _ => HttpResponses.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable, EtcdErrors.NoLeader.Text),
        };
    }
}
