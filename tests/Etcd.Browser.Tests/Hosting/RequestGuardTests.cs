using System.Net;
using Etcd.Browser.Hosting;
using Etcd.Client;
using Microsoft.AspNetCore.Http;

namespace Etcd.Browser.Tests.Hosting;

/// <summary>Other sites get nothing, whether they ask from their own pages or under their own name.</summary>
public sealed class RequestGuardTests
{
    [Theory]
    [InlineData("127.0.0.1:8379", null, 200)]
    [InlineData("localhost:8379", "http://localhost:8379", 200)]
    [InlineData("[::1]:8379", "http://[::1]:8379", 200)]
    [InlineData("page.dev.localhost", "http://page.dev.localhost", 200)]
    [InlineData("store.example", "http://store.example", 200)]
    [InlineData("other.example:8379", null, 421)]
    [InlineData("127.0.0.1.other.example", null, 421)]
    [InlineData("localhost:8379", "http://other.example", 403)]
    [InlineData("localhost:8379", "http://localhost:9000", 403)]
    [InlineData("localhost:8379", "null", 403)]
    public async Task A_request_is_served_if_it_comes_from_the_page(string host, string? origin, int status)
    {
        var guard = new RequestGuard(static _ => Task.CompletedTask, new EtcdBrowserOptions { Store = new EtcdClientOptions(), HostNames = ["store.example"] });
        var http = new DefaultHttpContext();
        http.Request.Scheme = "http";
        http.Request.Host = new HostString(host);
        if (origin is not null)
            http.Request.Headers.Origin = origin;

        await guard.InvokeAsync(http);

        Assert.Equal(status, http.Response.StatusCode);
        if (status == (int)HttpStatusCode.OK)
            Assert.Contains("script-src 'self';", http.Response.Headers.ContentSecurityPolicy.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("store.example", "/", null, "https://store.example")]
    [InlineData("127.0.0.1:8379", "/_blazor", "https://store.example", "https://store.example")]
    [InlineData("127.0.0.1:8379", "/sign-in/oidc", null, "https://store.example")]
    [InlineData("localhost:8379", "/sign-in", "http://localhost:8379", "http://localhost:8379")]
    [InlineData("store.example", "/signin-oidc", "https://other.example", null)]
    [InlineData("other.example", "/signin-oidc", "https://store.example", null)]
    public async Task A_request_through_a_proxy_gets_the_public_URL(string host, string path, string? origin, string? expected)
    {
        string? served = null;
        var guard = new RequestGuard(
            next =>
            {
                served = $"{next.Request.Scheme}://{next.Request.Host}";
                return Task.CompletedTask;
            },
            new EtcdBrowserOptions { Store = new EtcdClientOptions(), PublicUrl = new Uri("https://store.example") });

        await guard.InvokeAsync(new DefaultHttpContext { Request = { Scheme = "http", Host = new(host), Path = path, Headers = { Origin = origin } } });

        Assert.Equal(expected, served);
    }
}
