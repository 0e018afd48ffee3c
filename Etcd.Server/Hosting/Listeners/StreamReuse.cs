using System.Runtime.CompilerServices;
using Etcd.Server.Api.Calls;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// Works around lost responses in Kestrel (dotnet/aspnetcore issue 53736, seen with 10.0.12). Kestrel reuses the object of an HTTP/2 stream,
/// including its flag for being queued for writing. If a window update arrives just as a long response ends, the flag stays set, so the next response
/// of that object is never sent and its client waits forever. So this clears the flag when a request begins; if a stream is queued twice as a result,
/// that does no harm. Kestrel has no public way to do it: a version without that flag is left alone, and the log says so.
/// </summary>
internal static class StreamReuse
{
    private const string Http2 = "Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http2.";
    private const string Http = "Microsoft.AspNetCore.Server.Kestrel.Core.Internal.Http.";
    private const string Kestrel = ", Microsoft.AspNetCore.Server.Kestrel.Core";

    /// <summary>Clears the flag for each request. Must run before all other middleware.</summary>
    public static void UseStreamReuseWorkaround(this IApplicationBuilder app)
    {
        ILogger logger = app.ApplicationServices.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(StreamReuse).FullName!);
        bool isKnown = true;
        app.Use(next => http =>
        {
            if (isKnown && http.Feature<IHttp2StreamIdFeature>() is { } stream)
            {
                try
                {
                    IsScheduled(Output(stream)) = false;
                }
                catch (Exception e) when (e is MissingMemberException or TypeLoadException or InvalidCastException)
                {
                    isKnown = false;
                    ListenerLogMessages.KestrelUnknown(logger, e.Message);
                }
            }

            return next(http);
        });
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Output")]
    [return: UnsafeAccessorType(Http + "IHttpOutputProducer" + Kestrel)]
    private static extern object Output([UnsafeAccessorType(Http + "HttpProtocol" + Kestrel)] object stream);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_isScheduled")]
    private static extern ref bool IsScheduled([UnsafeAccessorType(Http2 + "Http2OutputProducer" + Kestrel)] object output);
}
