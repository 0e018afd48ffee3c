using System.Net;
using Etcd.Browser.SignIn;

namespace Etcd.Browser.Hosting;

/// <summary>
/// Protects the key browser from other sites. A site could point its own name at this machine (DNS rebinding) and so become the same
/// origin, so only known host names are served. A site could also open the WebSocket from its own pages, so requests must come from
/// this origin. A proxy may terminate TLS, so only host and port are compared.
/// </summary>
internal sealed class RequestGuard(RequestDelegate next, EtcdBrowserOptions options)
{
    // Blazor and the components set style attributes. They run no scripts, and nothing that is stored is ever markup.
    private const string Policy =
        "default-src 'none'; script-src 'self'; connect-src 'self'; img-src 'self' data:; font-src 'self'; style-src 'self' 'unsafe-inline'; "
        + "form-action 'self'; base-uri 'self'; frame-ancestors 'none'";

    private readonly HashSet<string> _names = new([.. options.HostNames, options.Listen.Host, Dns.GetHostName()], StringComparer.OrdinalIgnoreCase);

    public Task InvokeAsync(HttpContext http)
    {
        HttpRequest request = http.Request;
        if (!IsKnown(request.Host.Host))
        {
            return Refuse(
                http, StatusCodes.Status421MisdirectedRequest, $"The host name '{request.Host.Host}' is not allowed. Add it with --host-name.");
        }

        // Redirects and Secure cookies follow the public URL, so no forwarded header has to be trusted.
        if (options.PublicUrl is { } url && IsFor(url, request))
            (request.Scheme, request.Host) = (url.Scheme, new HostString(url.Authority));

        bool IsOwn(string origin) =>
            Uri.TryCreate(origin, UriKind.Absolute, out Uri? from) && from.Authority.Equals(request.Host.Value, StringComparison.OrdinalIgnoreCase);
        if (request.Headers.Origin is [{ } origin] && !IsOwn(origin))
            return Refuse(http, StatusCodes.Status403Forbidden, "Cross-site requests are not allowed.");

        IHeaderDictionary headers = http.Response.Headers;
        headers.ContentSecurityPolicy = Policy;
        headers.XContentTypeOptions = "nosniff";
        // With no-referrer, browsers would also omit the origin of the page's own form posts.
        headers["Referrer-Policy"] = "same-origin";
        return next(http);
    }

    // A proxy may replace the Host header. Other addresses, such as a forwarded port, keep working for passwords.
    private static bool IsFor(Uri url, HttpRequest request) =>
        request.Host == new HostString(url.Authority) || request.Headers.Origin == url.GetLeftPart(UriPartial.Authority)
        || request.Path == SingleSignOn.StartPath || request.Path == SingleSignOn.CallbackPath;

    private static Task Refuse(HttpContext http, int status, string reason)
    {
        http.Response.StatusCode = status;
        return http.Response.WriteAsync(reason);
    }

    // An IP address is always allowed, because it cannot be used for DNS rebinding.
    private bool IsKnown(string host) =>
        IPAddress.TryParse(host, out _) || _names.Contains(host) || host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || host.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
        || host.Equals(options.PublicUrl?.Host, StringComparison.OrdinalIgnoreCase);
}
