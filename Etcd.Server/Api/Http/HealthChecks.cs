using System.Text;
using Etcd.Server.Alarms;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Etcd.Server.Api.Http;

/// <summary>
/// GET /livez and /readyz, in the style of Kubernetes: several checks, each also available under its own path. Returns 200 with <c>ok</c>, or
/// 503 with a line per check: <c>[+]serializable_read ok</c>, <c>[-]linearizable_read failed: etcdserver: request timed out</c>. <c>?verbose</c>
/// adds the lines to a 200 too; <c>?exclude=NAME</c> (repeatable) skips a check; unknown names are ignored.
/// </summary>
internal sealed class HealthChecks
{
    private readonly ApiContext _api;
    private readonly string _type;
    private readonly (string Name, Func<CancellationToken, Task<string?>> Run)[] _checks;

    private HealthChecks(ApiContext api, string type, params (string Name, Func<CancellationToken, Task<string?>> Run)[] checks)
    {
        _api = api;
        _type = type;
        _checks = checks;
    }

    /// <summary>Liveness: the process answers from its own state and needs no restart.</summary>
    public static HealthChecks Live(ApiContext api) =>
        new(api, "livez", ("serializable_read", stop => ReadCheck.RunAsync(api, serializable: true, stop)));

    /// <summary>Readiness: clients may be sent to this member.</summary>
    public static HealthChecks Ready(ApiContext api) => new(
        api,
        "readyz",
        ("data_corruption", _ => Task.FromResult(Corruption(api))),
        ("serializable_read", stop => ReadCheck.RunAsync(api, serializable: true, stop)),
        ("linearizable_read", async stop => await ReadCheck.RunAsync(api, serializable: false, stop) ?? Delay(api)),
        ("non_learner", _ => Task.FromResult(api.Status.IsLearner ? "not supported for learner" : null)));

    /// <summary>Maps the combined path and one for each check.</summary>
    public void Map(IEndpointRouteBuilder app)
    {
        app.MapExact("/" + _type, http => Handle(http, Wanted(http)));
        foreach ((string Name, Func<CancellationToken, Task<string?>> Run) check in _checks)
            app.MapExact($"/{_type}/{check.Name}", http => Handle(http, [check]));
    }

    // The metrics port responds before the client ports do. A rolling update must not go on to the next member meanwhile.
    private static string? Delay(ApiContext api) =>
        api.Status.AwaitsArchive ? "comparing the data with the archive" : api.Status.IsStarting ? "not serving clients yet" : null;

    private static string? Corruption(ApiContext api) =>
        api.Alarms.Raised.Any(static alarm => alarm.Kind == AlarmKind.Corrupt) ? "alarm activated: CORRUPT" : null;

    private IReadOnlyList<(string Name, Func<CancellationToken, Task<string?>> Run)> Wanted(HttpContext http)
    {
        HashSet<string?> excluded = [.. http.Request.Query["exclude"]];
        return [.. _checks.Where(check => !excluded.Contains(check.Name))];
    }

    private async Task Handle(HttpContext http, IReadOnlyList<(string Name, Func<CancellationToken, Task<string?>> Run)> checks)
    {
        if (!HttpMethods.IsGet(http.Request.Method))
        {
            await HttpResponses.MethodNotAllowedAsync(http);
            return;
        }

        var lines = new StringBuilder();
        bool allSucceeded = true;
        foreach ((string name, Func<CancellationToken, Task<string?>> run) in checks)
        {
            string? failure = await run(http.RequestAborted);
            lines.Append(failure is null ? $"[+]{name} ok\n" : $"[-]{name} failed: {failure}\n");
            allSucceeded &= failure is null;
            _api.Metrics.Health.CountCheck(_type, name, failure is null);
        }

        if (!allSucceeded)
        {
            await HttpResponses.ErrorAsync(http, StatusCodes.Status503ServiceUnavailable, lines.ToString());
            return;
        }

        http.Response.Headers.XContentTypeOptions = "nosniff";
        string details = http.Request.Query.ContainsKey("verbose") ? lines.ToString() : "";
        await HttpResponses.TextAsync(http, details + "ok\n");
    }
}
