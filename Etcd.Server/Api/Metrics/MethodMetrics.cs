using System.Text.Json;
using Etcd.Server.Primitives;
using Grpc.Core;

namespace Etcd.Server.Api.Metrics;

/// <summary>
/// Metrics of one gRPC method, under the names of go-grpc-middleware. Thread-safe. A unary call always has one message in each
/// direction, so these are derived from the calls instead of counted.
/// </summary>
/// <param name="method">The method.</param>
/// <param name="isTimed">Whether to record call durations (--metrics extensive).</param>
internal sealed class MethodMetrics(IMethod method, bool isTimed)
{
    // prometheus.DefBuckets.
    private static readonly double[] Bounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

    private readonly StripedCounter _ok = new();
    private readonly long[] _failed = new long[(int)StatusCode.Unauthenticated + 1];
    private readonly KeyValuePair<string, object?>[]?[] _tags = new KeyValuePair<string, object?>[]?[(int)StatusCode.Unauthenticated + 1];
    private readonly StripedCounter _received = new();
    private readonly StripedCounter _sent = new();

    public string Service { get; } = method.ServiceName;

    public string Method { get; } = method.Name;

    /// <summary>The type of call, as in the label grpc_type.</summary>
    public string Type { get; } = method.Type switch
    {
        MethodType.Unary => "unary",
        MethodType.ClientStreaming => "client_stream",
        MethodType.ServerStreaming => "server_stream",
        _ => "bidi_stream",
    };

    /// <summary>Whether a call has one request and one response.</summary>
    public bool IsUnary { get; } = method.Type == MethodType.Unary;

    /// <summary>grpc_server_started_total.</summary>
    public StripedCounter Started { get; } = new();

    /// <summary>grpc_server_handling_seconds; null if disabled.</summary>
    public DurationHistogram? Durations { get; } = isTimed ? new DurationHistogram(Bounds) : null;

    /// <summary>grpc_server_msg_received_total.</summary>
    public long Received => IsUnary ? Started.Value : _received.Value;

    /// <summary>grpc_server_msg_sent_total.</summary>
    public long Sent => IsUnary ? _ok.Value + _failed.Sum() : _sent.Value;

    /// <summary>grpc_server_handled_total.</summary>
    public long Handled(StatusCode code) => code == StatusCode.OK ? _ok.Value : Volatile.Read(ref _failed[(int)code]);

    /// <summary>Describes a call that has ended, by OpenTelemetry's conventions for gRPC.</summary>
    public ReadOnlySpan<KeyValuePair<string, object?>> Tags(StatusCode code)
    {
        int index = IndexOf(code);
        return _tags[index] ??= Describe((StatusCode)index);
    }

    public void CountReceived() => _received.Add();

    public void CountSent() => _sent.Add();

    /// <summary>Counts messages sent on a stream.</summary>
    public void CountSent(int count) => _sent.Add(count);

    public void CountHandled(StatusCode code)
    {
        if (code == StatusCode.OK)
        {
            _ok.Add();
        }
        else
        {
            Interlocked.Increment(ref _failed[IndexOf(code)]);
        }
    }

    private static int IndexOf(StatusCode code) => code is >= StatusCode.OK and <= StatusCode.Unauthenticated ? (int)code : (int)StatusCode.Unknown;

    private KeyValuePair<string, object?>[] Describe(StatusCode code)
    {
        // gRPC's names: DEADLINE_EXCEEDED, but OK.
        string status = code == StatusCode.OK ? "OK" : JsonNamingPolicy.SnakeCaseUpper.ConvertName(code.ToString());
        // The other codes are the client's fault.
        bool isFault = code is StatusCode.Unknown or StatusCode.DeadlineExceeded or StatusCode.Unimplemented or StatusCode.Internal
            or StatusCode.Unavailable or StatusCode.DataLoss;
        return
        [
            new("rpc.system.name", "grpc"), new("rpc.method", $"{Service}/{Method}"), new("rpc.response.status_code", status),
            .. isFault ? [new KeyValuePair<string, object?>("error.type", status)] : Array.Empty<KeyValuePair<string, object?>>(),
        ];
    }
}
