using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>The service that the cases' proxies and HTTP clients call.</summary>
internal static class Backend
{
    public static async Task<WebApplication> StartAsync()
    {
        WebApplication app = NewBuilder().Build();
        var attempts = new ConcurrentDictionary<Guid, int>();
        app.MapGet("/down/{id}", (Guid id) => Results.Text($"attempt {attempts.AddOrUpdate(id, 1, static (_, n) => n + 1)}", statusCode: 503));
        app.MapGet("/{**path}", static (string path) => path);
        await app.StartAsync(TestContext.Current.CancellationToken);
        return app;
    }

    /// <summary>A silent host on loopback that watches no files.</summary>
    public static WebApplicationBuilder NewBuilder()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(
            ["--hostBuilder:reloadConfigOnChange=false", "--urls=http://127.0.0.1:0", "--environment=Production"]);
        builder.Logging.ClearProviders();
        return builder;
    }
}
