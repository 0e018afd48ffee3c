using System.Diagnostics;
using System.Diagnostics.Metrics;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Counts the outcomes of a host's requests as its callers see them. It listens to ASP.NET Core's own telemetry, so the
/// application needs no middleware.
/// </summary>
internal sealed class RequestSignals : IDisposable
{
    private const string ActiveRequests = "http.server.active_requests";
    private const string Requests = "http.server.request.duration";
    private const string Connections = "kestrel.connection.duration";
    private const string OutgoingRequests = "http.client.request.duration";
    private const string RequestActivity = "Microsoft.AspNetCore.Hosting.HttpRequestIn";
    private const string RequestStart = RequestActivity + ".Start";

    // The status that is recorded when a client gives up on a hanging request.
    public const int ClientClosedRequest = 499;

    // Measurements do not identify their request, but they are made in its execution context.
    private static readonly AsyncLocal<SlowRequests.Request> Current = new();
    private static readonly AsyncLocal<bool> IsOwnProbe = new();

    private readonly EtcdRolloutSignals _signals;
    private readonly EtcdRolloutSignals _details;
    private readonly TimeProvider _time;
    private readonly MeterListener _listener = new();
    private readonly IDisposable? _subscription;
    private volatile bool _countsRequests;

    public RequestSignals(IServiceProvider services, EtcdRolloutSignals signals, EtcdRolloutSignals details, TimeProvider time)
    {
        (_signals, _details, _time) = (signals, details, time);
        Slow = new SlowRequests(callCounts => signals.Add(SignalNames.SlowHttp, callCounts), time);
        // Several hosts may share a process. The scope also leaves out the requests of the etcd client and of telemetry exporters.
        object? scope = services.GetService<IMeterFactory>();
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Name is Requests or ActiveRequests or Connections or OutgoingRequests or "kestrel.upgraded_connections"
                && scope is not null && instrument.Meter.Scope == scope)
            {
                listener.EnableMeasurementEvents(instrument);
                if (instrument.Name == Requests)
                    _countsRequests = true;
            }
        };
        _listener.SetMeasurementEventCallback<double>(OnDuration);
        _listener.SetMeasurementEventCallback<long>(OnCount);
        _listener.Start();
        // This also gives each request an activity, which is where gRPC leaves its status.
        _subscription = services.GetService<DiagnosticListener>()?.Subscribe(
            new Observer<KeyValuePair<string, object?>>(OnEvent), static name => name is RequestActivity or RequestStart);
    }

    /// <summary>Whether the host publishes its request metrics. A trimmed application may have switched metrics off.</summary>
    public bool CountsRequests => _countsRequests;

    public SlowRequests Slow { get; }

    public RouteSignals Routes { get; } = new();

    /// <summary>Marks the current request, if any, as a health probe, so that it does not count as traffic.</summary>
    public static void MarkProbe() => Current.Value?.IsProbe = true;

    /// <summary>
    /// Marks the current execution context as running a health check for a sample, so that its outgoing requests do not count as
    /// the application's.
    /// </summary>
    public static void BeginOwnProbe() => IsOwnProbe.Value = true;

    public void Dispose()
    {
        _listener.Dispose();
        _subscription?.Dispose();
    }

    private static void OnEvent(KeyValuePair<string, object?> value)
    {
        if (value is (RequestStart, { } context) && HealthProbeDetector.HasProbeAgent(context))
            MarkProbe();
    }

    private static object? Tag(ReadOnlySpan<KeyValuePair<string, object?>> tags, string name)
    {
        foreach (KeyValuePair<string, object?> tag in tags)
        {
            if (tag.Key == name)
                return tag.Value;
        }

        return null;
    }

    /// <summary>The HTTP status, or its equivalent for a gRPC status or a response that broke after its headers.</summary>
    private static int StatusOf(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        int status = Tag(tags, "http.response.status_code") as int? ?? 200;
        return status >= 400 ? status : Tag(tags, "error.type") is not null ? 500 : Activity.Current?.GetTagItem("grpc.status_code") switch
        {
            null or "0" => status,
            // Cancelled, Unknown, DeadlineExceeded, Unimplemented, Internal, Unavailable and DataLoss.
            "1" or "2" or "4" or "12" or "13" or "14" or "15" => 500,
            _ => 400,
        };
    }

    private void OnCount(Instrument instrument, long change, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        bool isRequest = instrument.Name == ActiveRequests;
        if (isRequest && change > 0)
            Current.Value = Slow.Start();

        // A WebSocket is meant to stay open. It is an upgraded connection in HTTP/1.1, and a CONNECT in HTTP/2.
        bool isSocket = !isRequest || Tag(tags, "http.request.method") is "CONNECT";
        if ((isSocket || change < 0) && Current.Value is { } request)
            Slow.End(request, isTraffic: !isSocket);
    }

    private void OnDuration(Instrument instrument, double seconds, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        if (instrument.Name == Requests && Current.Value is { } request && Slow.IsCurrent(request))
            OnResponse(request, tags);
        else if (instrument.Name == OutgoingRequests && Current.Value?.IsProbe != true && !IsOwnProbe.Value)
            _details.Record(SignalNames.Outgoing, Tag(tags, "error.type") is null);
        else if (instrument.Name == Connections)
            OnConnectionEnd(Tag(tags, "error.type"));
    }

    private void OnConnectionEnd(object? error)
    {
        // Count a failure here, because the request itself was recorded with its status from before the connection broke.
        if (error is "aborted_by_app" or "response_content_length_mismatch")
            _signals.Record(SignalNames.Http, succeeded: false);

        // Kestrel refuses these before there is a request.
        if (error is "max_request_headers_total_size_exceeded" or "max_request_header_count_exceeded" or "max_concurrent_connections_exceeded")
        {
            _signals.Record(SignalNames.Http, succeeded: true);
            _details.Add(SignalNames.Refused, new CallCounts(0, 1));
        }

        // For example, a failed TLS handshake. The excluded errors are normal ways to end a connection that has worked.
        else if (error is not (null or "connection_reset" or "keep_alive_timeout" or "app_shutdown_timeout"))
        {
            _details.Record(SignalNames.Connections, succeeded: false);
        }
    }

    private void OnResponse(SlowRequests.Request request, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        string? route = Tag(tags, "http.route") as string;
        if (request.IsProbe || (route is not null && HealthProbeDetector.IsProbeRoute(route)))
        {
            Slow.End(request, isTraffic: false);
            return;
        }

        (int status, TimeSpan latency) = (StatusOf(tags), _time.GetElapsedTime(request.Started));

        // Connections are reused, so those that fail are compared with requests.
        _details.Record(SignalNames.Connections, succeeded: true);

        // Long polls would dilute the failure rate of all instances but a new canary, whose open requests are ignored.
        if (status < ClientClosedRequest && latency.TotalSeconds > SlowRequests.LimitSeconds + 1)
            return;

        _signals.Record(SignalNames.Http, status < ClientClosedRequest);
        if (route is not null)
            Routes.Add(Tag(tags, "http.request.method") as string ?? "", route, status, latency);
        if (status is >= 300 and < ClientClosedRequest and not 304)
            _details.Add(status < 400 ? SignalNames.Redirected : SignalNames.Refused, new CallCounts(0, 1));
        for (int i = 0; i < SignalNames.SlowerThan.Length && latency > SignalNames.SlowerThan[i].Limit; i++)
            _details.Add(SignalNames.SlowerThan[i].Name, new CallCounts(0, 1));
    }
}
