using System.Text.Json;
using Etcd.Server.Alarms;
using Etcd.Server.Api.Maintenance;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Etcd.Server.Api.Http;

/// <summary>
/// GET /health: healthy if no alarm is raised, there is a leader, and a read succeeds. Returns <c>{"health":"true","reason":""}</c> with 200,
/// or "false" with the reason and 503. <c>?serializable=true</c> checks only what this member can do alone; <c>?exclude=NOSPACE</c>
/// (repeatable) ignores an alarm.
/// </summary>
internal static class HealthEndpoint
{
    public const string NoLeader = "RAFT NO LEADER";

    public static async Task Handle(HttpContext http, ApiContext api)
    {
        if (!HttpMethods.IsGet(http.Request.Method))
        {
            await HttpResponses.MethodNotAllowedAsync(http);
            return;
        }

        bool serializable = http.Request.Query["serializable"].FirstOrDefault() == "true";
        string reason = AlarmOf(api, http.Request.Query["exclude"])
            ?? await Check(api, serializable, http.RequestAborted);
        api.Metrics.Health.CountHealth(reason.Length == 0);
        await ReplyAsync(http, reason);
    }

    /// <summary>Replies with the result of the check.</summary>
    /// <param name="http">The request.</param>
    /// <param name="reason">Why the member is unhealthy; empty if it is healthy.</param>
    public static Task ReplyAsync(HttpContext http, string reason) => reason.Length == 0
        ? HttpResponses.TextAsync(http, Body("true", ""))
        : HttpResponses.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable, Body("false", reason));

    private static string Body(string health, string reason) =>
        $$"""{"health":"{{health}}","reason":{{JsonSerializer.Serialize(reason, StringJson.Default.String)}}}""";

    private static string? AlarmOf(ApiContext api, StringValues excluded)
    {
        foreach (RaisedAlarm alarm in api.Alarms.Raised)
        {
            string name = AlarmText.Name(alarm.Kind);
            if (!excluded.Contains(name))
            {
                return alarm.Kind is AlarmKind.NoSpace or AlarmKind.Corrupt ? "ALARM " + name : "ALARM UNKNOWN";
            }
        }

        return null;
    }

    private static async Task<string> Check(ApiContext api, bool serializable, CancellationToken cancellation)
    {
        if (!serializable && api.Status.Leader == MemberId.None)
        {
            return NoLeader;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(api.Options.RequestTimeout);
        string? error = await ReadCheck.RunAsync(api, serializable, timeout.Token);
        return error is null ? "" : "RANGE ERROR:" + error;
    }
}
