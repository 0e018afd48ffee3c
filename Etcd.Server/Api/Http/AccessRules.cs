using System.Net;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Gateway;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Etcd.Server.Api.Http;

/// <summary>
/// Restricts HTTP requests other than gRPC calls. A web page must not reach a member through a DNS name that its author has pointed
/// at it (DNS rebinding, CVE-2018-5702): without TLS, the Host header must be on the whitelist, if there is one. CORS headers control
/// what pages of other origins may do. Immutable.
/// </summary>
/// <param name="hosts">Allowed Host names (--host-whitelist); empty or with "*": all.</param>
/// <param name="origins">Origins whose pages may send requests (--cors); empty or with "*": all.</param>
/// <param name="users">Checks certificates of gateway clients; null without a gateway.</param>
internal sealed class AccessRules(IReadOnlySet<string> hosts, IReadOnlySet<string> origins, CallerAuth? users = null)
{
    /// <summary>Allows all hosts or all origins.</summary>
    public static readonly IReadOnlySet<string> Everything = new HashSet<string>(StringComparer.Ordinal) { Any };

    /// <summary>The value of --cors and of --host-whitelist that admits what belongs to this machine, and refuses all else.</summary>
    public const string Local = "local";

    private const string Any = "*";

    /// <summary>Serves a request if the rules allow it.</summary>
    public Task InvokeAsync(RequestDelegate next, HttpContext http)
    {
        if (!AcceptsHost(hosts, http.Request))
        {
            return HttpResponses.ErrorAsync(http, StatusCodes.Status421MisdirectedRequest, UnknownHost(HostName(http.Request.Host.Value ?? "")));
        }

        if (http.Request.IsHttps && users is not null && GatewayCertificates.Refuses(http, users))
        {
            return HttpResponses.ErrorAsync(http, StatusCodes.Status400BadRequest, GatewayCertificates.Refusal);
        }

        // Missing CORS headers keep a page from reading a response, but not from posting a write or opening a WebSocket.
        if (origins.Contains(Local) && http.Request.Headers.Origin is { Count: > 0 } origin && !IsLocalPage(origin.ToString()))
        {
            return HttpResponses.ErrorAsync(http, StatusCodes.Status403Forbidden, "Only pages on localhost may call this server; see --cors.");
        }

        AddCors(http);
        return HttpMethods.IsOptions(http.Request.Method) ? Task.CompletedTask : next(http);
    }

    /// <summary>For the peer port, which also gives out all data. No member sends an origin, or uses a public name on one machine.</summary>
    /// <returns>Null if the request may be served.</returns>
    public static Task? TryRefusePage(HttpContext http, IReadOnlySet<string> hosts)
    {
        if (!hosts.Contains(Local))
            return null;

        return AcceptsHost(hosts, http.Request) && http.Request.Headers.Origin.Count == 0 ? null
            : HttpResponses.ErrorAsync(
                http, StatusCodes.Status403Forbidden, "Only members on this machine may call this port; see --host-whitelist.");
    }

    private static bool AcceptsHost(IReadOnlySet<string> hosts, HttpRequest request)
    {
        string host = HostName(request.Host.Value ?? "");
        bool isListed = hosts.Count == 0 || hosts.Contains(Any) || hosts.Contains(host);
        return request.IsHttps || isListed || (hosts.Contains(Local) && IsPrivateName(host));
    }

    // Browsers resolve the names below localhost themselves, to the loopback address (RFC 6761).
    private static bool IsLocalhost(string host) => $".{host}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase);

    private static bool IsLocalPage(string origin) => origin.Split("://") is ["http" or "https", var authority]
        && HostName(authority) is var host && (IsLocalhost(host) || host is "127.0.0.1" or "::1" or "[::1]");

    // No site can own such a name, so none can rebind it. Containers reach their host by names such as host.docker.internal.
    private static bool IsPrivateName(string host) =>
        IsLocalhost(host) || host.EndsWith(".internal", StringComparison.OrdinalIgnoreCase) || IPAddress.TryParse(host, out _);

    // A value that is not host and port is compared as it is, like in etcd.
    private static string HostName(string host)
    {
        int colon = host.LastIndexOf(':');
        if (host.StartsWith('['))
        {
            int end = host.IndexOf(']', StringComparison.Ordinal);
            return end > 0 && colon == end + 1 ? host[1..end] : host;
        }

        return colon >= 0 && host.IndexOf(':', StringComparison.Ordinal) == colon ? host[..colon] : host;
    }

    private static string UnknownHost(string host) =>
        $"""

        etcd received your request, but the Host header was unrecognized.

        To fix this, choose one of the following options:
        - Enable TLS, then any HTTPS request will be allowed.
        - Add the hostname you want to use to the whitelist in settings.
          - e.g. etcd --host-whitelist "{host}"

        This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).

        """.ReplaceLineEndings("\n");

    private void AddCors(HttpContext http)
    {
        StringValues origin = http.Request.Headers.Origin;
        string? allowed = origins.Count == 0 || origins.Contains(Any) ? Any
            : (origins.Contains(Local) ? origin.Count > 0 : origins.Contains(origin.ToString())) ? origin.ToString()
            : null;
        if (allowed is not null)
        {
            http.Response.Headers.AccessControlAllowMethods = "POST, GET, OPTIONS, PUT, DELETE";
            http.Response.Headers.AccessControlAllowOrigin = allowed;
            http.Response.Headers.AccessControlAllowHeaders = "accept, content-type, authorization";
        }
    }
}

internal static class AccessRulesExtensions
{
    /// <summary>Checks all requests that reach this point.</summary>
    public static void UseAccessRules(this IApplicationBuilder app, AccessRules rules) =>
        app.Use(next => http => rules.InvokeAsync(next, http));
}
