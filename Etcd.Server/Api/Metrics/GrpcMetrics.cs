using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Etcd.Server.Primitives;
using Grpc.Core;

namespace Etcd.Server.Api.Metrics;

/// <summary>Metrics of gRPC calls on all ports. Thread-safe.</summary>
/// <param name="isExtensive">Whether to record call durations (--metrics extensive).</param>
internal sealed class GrpcMetrics(bool isExtensive)
{
    // Clients choose their version string freely, so bound what is kept.
    private const int VersionsMax = 64;
    private const int VersionLengthMax = 32;
    private const string UnknownVersion = "unknown";

    private readonly ConcurrentDictionary<string, MethodMetrics> _methods = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<(bool IsUnary, string Version), StripedCounter> _clients = new();
    private readonly ConcurrentDictionary<(string Direction, string Api), StripedCounter> _streamFailures = new();

    // Most clients send no version; this saves them the dictionary lookup.
    private StripedCounter? _unversionedUnary;
    private StripedCounter? _unsaidStreams;

    /// <summary>etcd_network_client_grpc_received_bytes_total: messages without their framing.</summary>
    public StripedCounter ReceivedBytes { get; } = new();

    /// <summary>etcd_network_client_grpc_sent_bytes_total.</summary>
    public StripedCounter SentBytes { get; } = new();

    /// <summary>etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds.</summary>
    public DurationHistogram WatchSends { get; } = new(0.001, 14);

    /// <summary>etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds.</summary>
    public DurationHistogram WatchSendsPerEvent { get; } = new(0.001, 14);

    /// <summary>etcd_debugging_server_watch_send_loop_control_stream_duration_seconds.</summary>
    public DurationHistogram WatchControlSends { get; } = new(0.001, 14);

    /// <summary>etcd_debugging_server_watch_send_loop_progress_duration_seconds.</summary>
    public DurationHistogram WatchProgressSends { get; } = new(0.001, 14);

    /// <summary>A unary call is slow if it takes longer (--warning-unary-request-duration).</summary>
    public TimeSpan SlowCall { get; init; } = TimeSpan.FromMilliseconds(Limits.SlowCallMilliseconds);

    /// <summary>Called for slow calls with the method's path, the client's address and the duration. Must return soon.</summary>
    public Action<string, string, TimeSpan>? Slow { get; init; }

    /// <summary>rpc.server.call.duration, as OpenTelemetry's conventions have it.</summary>
    public Histogram<double>? CallDurations { get; set; }

    internal IEnumerable<MethodMetrics> Methods => _methods.Values;

    /// <summary>etcd_server_client_requests_total.</summary>
    internal IEnumerable<KeyValuePair<(bool IsUnary, string Version), StripedCounter>> Clients => _clients;

    /// <summary>etcd_network_server_stream_failures_total.</summary>
    internal IEnumerable<KeyValuePair<(string Direction, string Api), StripedCounter>> StreamFailures => _streamFailures;

    internal MethodMetrics Of(IMethod method) => _methods.GetOrAdd(
        method.FullName, static (_, made) => new MethodMetrics(made.method, made.isExtensive), (method, isExtensive));

    /// <summary>The metrics of a method by its path; null if it is not served.</summary>
    internal MethodMetrics? Of(string path) => _methods.GetValueOrDefault(path);

    /// <summary>Counts a client's call.</summary>
    /// <param name="isUnary">Whether the call is unary.</param>
    /// <param name="version">The client's version; null if it sent none.</param>
    internal void CountClient(bool isUnary, string? version)
    {
        StripedCounter stripedCounter = version is not null ? Client(isUnary, version)
            : isUnary ? _unversionedUnary ??= Client(isUnary, UnknownVersion)
            : _unsaidStreams ??= Client(isUnary, UnknownVersion);
        stripedCounter.Add();
    }

    /// <summary>Counts a stream that failed without the client ending it.</summary>
    /// <param name="direction">receive or send.</param>
    /// <param name="api">watch or lease-keepalive.</param>
    internal void CountStreamFailure(string direction, string api) => _streamFailures.GetOrAdd((direction, api), static _ => new StripedCounter()).Add();

    private StripedCounter Client(bool isUnary, string version)
    {
        (bool, string) key = (isUnary, version.Length <= VersionLengthMax ? version : UnknownVersion);
        if (_clients.TryGetValue(key, out StripedCounter? stripedCounter))
            return stripedCounter;

        key = _clients.Count < VersionsMax ? key : (isUnary, UnknownVersion);
        return _clients.GetOrAdd(key, static _ => new StripedCounter());
    }
}
