using System.Net;
using System.Reflection;
using Etcd.Server.Hosting.Listeners;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Tests.Hosting.Listeners;

/// <summary>
/// Goal: no answer is lost behind a long one. Method: the race that loses it is a matter of nanoseconds, so what it leaves behind in Kestrel is put there, and
/// the next request of the same stream object must be answered.
/// </summary>
public sealed class StreamReuseTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Response_is_sent_on_a_reused_stream()
    {
        var streams = new List<object>();
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, l => l.Protocols = HttpProtocols.Http2));
        await using WebApplication app = builder.Build();
        app.UseStreamReuseWorkaround();
        app.Run(http =>
        {
            streams.Add(http.Features.Get<IHttp2StreamIdFeature>()!);
            return http.Response.WriteAsync("answer", http.RequestAborted);
        });
        await app.StartAsync(Cancellation);
        using var client = new HttpClient { BaseAddress = new Uri(app.Urls.Single()), DefaultRequestVersion = HttpVersion.Version20, DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };

        int again = 0;
        for (int i = 0; again < 3; i++)
        {
            Assert.True(i < 1000, "Kestrel uses no stream again");
            Assert.Equal("answer", await client.GetStringAsync("/", Cancellation).WaitAsync(Patience, Cancellation));
            again += streams.Count(s => ReferenceEquals(s, streams[^1])) > 1 ? 1 : 0;
            Mark(streams[^1]);
        }
    }

    private static void Mark(object stream)
    {
        const BindingFlags own = BindingFlags.Instance | BindingFlags.NonPublic;
        object output = stream.GetType().BaseType!.GetField("_http2Output", own)!.GetValue(stream)!;
        FieldInfo mark = output.GetType().GetField("_isScheduled", own)!;
        // When the answer is out, nobody else changes it any more.
        SpinWait.SpinUntil(() => (bool)output.GetType().GetField("_completedResponse", own)!.GetValue(output)!, Patience);
        mark.SetValue(output, true);
    }
}
