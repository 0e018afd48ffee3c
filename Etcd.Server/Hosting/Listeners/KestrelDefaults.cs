using Etcd.Server.Admission;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>Connection settings from etcd's flags, with etcd's defaults.</summary>
internal sealed record ConnectionSettings
{
    /// <summary>Sizes the buffers and windows.</summary>
    public MemoryBudget Memory { get; init; } = MemoryBudget.Unlimited;

    /// <summary><c>--max-concurrent-streams</c>: maximum number of open calls per connection.</summary>
    public uint StreamsPerConnectionMax { get; init; } = uint.MaxValue;

    /// <summary><c>--grpc-keepalive-interval</c>: idle time after which a connection is pinged; zero or less disables pings.</summary>
    public TimeSpan KeepAliveInterval { get; init; } = TimeSpan.FromHours(2);

    /// <summary><c>--grpc-keepalive-timeout</c>: timeout for the response to a ping; zero or less disables pings.</summary>
    public TimeSpan KeepAliveTimeout { get; init; } = TimeSpan.FromSeconds(20);
}

/// <summary>Kestrel's settings. Its defaults suit web pages, but break long streams, large messages and many calls per connection.</summary>
internal static class KestrelDefaults
{
    /// <summary>
    /// The maximum number of streams to announce. Kestrel stores eight times this number in an int (twice for draining streams, times four for its
    /// output queue); above that, it logs a warning for each connection.
    /// </summary>
    public const int StreamsPerConnectionCeiling = 1 << 27;

    /// <summary>A connection's flow control window holds this many call windows, so that a slow call does not block the others.</summary>
    public const int WindowsPerConnection = 16;

    /// <summary>Metadata may contain tokens. grpc-go allows 16 MiB, but Kestrel holds headers before admission sees them.</summary>
    public const int HeaderBytesMin = 32 * 1024;

    /// <summary>
    /// How long a connection may be idle: effectively forever. Do not use Kestrel's own infinite value: it is added to the clock, the sum overflows,
    /// and idle connections are closed at the next tick.
    /// </summary>
    public static readonly TimeSpan IdleConnectionTimeout = TimeSpan.FromDays(3650);

    /// <summary>Applies the settings for connections and HTTP.</summary>
    public static void Apply(KestrelServerOptions kestrel, ConnectionSettings? settings = null)
    {
        ArgumentNullException.ThrowIfNull(kestrel);
        settings ??= new ConnectionSettings();
        kestrel.AddServerHeader = false;
        kestrel.AllowSynchronousIO = false;

        // A proxy that terminates TLS forwards calls over plain connections, but keeps the client's ":scheme: https". etcd ignores it.
        kestrel.AllowAlternateSchemes = true;
        ApplyLimits(kestrel.Limits, settings.Memory);
        ApplyHttp2(kestrel.Limits.Http2, settings);
    }

    /// <summary>Applies the settings for sockets.</summary>
    public static void Apply(SocketTransportOptions sockets, MemoryBudget memory)
    {
        ArgumentNullException.ThrowIfNull(sockets);
        // Clients reconnect all at once. The system caps the value at net.core.somaxconn.
        sockets.Backlog = 4096;
        sockets.NoDelay = true;
        sockets.MaxReadBufferSize = memory.BufferBytes;

        // Otherwise the thread that polls all sockets would run the handlers and lose its batches.
        sockets.UnsafePreferInlineScheduling = false;

        // A cluster has thousands of idle connections; they should not hold buffers.
        sockets.WaitForDataBeforeAllocatingBuffer = true;
    }

    private static void ApplyLimits(KestrelServerLimits limits, MemoryBudget memory)
    {
        // Messages have their own limit, and streams have none.
        limits.MaxRequestBodySize = null;

        // Kestrel would close the connections of slow watchers and silent streams.
        limits.MinRequestBodyDataRate = null;
        limits.MinResponseDataRate = null;

        limits.MaxConcurrentConnections = null;
        limits.MaxConcurrentUpgradedConnections = null;
        limits.MaxRequestHeadersTotalSize = limits.Http2.MaxRequestHeaderFieldSize = Math.Max(HeaderBytesMin, memory.BufferBytes);
        limits.MaxRequestHeaderCount = 1000;
        limits.RequestHeadersTimeout = TimeSpan.FromSeconds(30);

        // gRPC clients keep idle connections open, and etcd never closes them.
        limits.KeepAliveTimeout = IdleConnectionTimeout;
    }

    private static void ApplyHttp2(Http2Limits http2, ConnectionSettings settings)
    {
        // Admission control refuses calls long before this limit. It bounds the calls that have ended, but whose client has opened no
        // flow control window for the response.
        long streamsMax = Math.Min(4L * settings.Memory.CallsPerMethod, StreamsPerConnectionCeiling);
        http2.MaxStreamsPerConnection = (int)Math.Clamp(settings.StreamsPerConnectionMax, 1, streamsMax);
        http2.InitialStreamWindowSize = settings.Memory.WindowBytes;
        http2.InitialConnectionWindowSize = WindowsPerConnection * settings.Memory.WindowBytes;
        bool pings = settings.KeepAliveInterval > TimeSpan.Zero && settings.KeepAliveTimeout > TimeSpan.Zero;
        http2.KeepAlivePingDelay = pings ? AtLeastOneSecond(settings.KeepAliveInterval) : TimeSpan.MaxValue;
        http2.KeepAlivePingTimeout = pings ? AtLeastOneSecond(settings.KeepAliveTimeout) : TimeSpan.MaxValue;
    }

    // Kestrel rejects shorter values; grpc-go also raises the interval to one second.
    private static TimeSpan AtLeastOneSecond(TimeSpan value) => value < TimeSpan.FromSeconds(1) ? TimeSpan.FromSeconds(1) : value;
}
