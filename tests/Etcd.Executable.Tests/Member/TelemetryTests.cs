using System.Net;
using System.Text;
using Etcd.AppHost.Tests.Telemetry;
using Etcd.Client;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Etcd.Executable.Tests.Member;

/// <summary>Goal: what a member does can be seen wherever OpenTelemetry's environment variables say; its own /health stays etcd's.</summary>
public sealed class TelemetryTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Spans_metrics_and_logs_reach_the_receiver_with_the_member_name()
    {
        await using OtlpReceiver receiver = await OtlpReceiver.StartAsync();
        await using var server = ServerProcess.Create(ServerProgram.Ours);
        server.Environment = new Dictionary<string, string>
        {
            ["OTEL_EXPORTER_OTLP_ENDPOINT"] = receiver.Address,
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf",
            ["OTEL_SERVICE_NAME"] = "member-7",
            ["OTEL_BSP_SCHEDULE_DELAY"] = "50",
            ["OTEL_BLRP_SCHEDULE_DELAY"] = "50",
            ["OTEL_METRIC_EXPORT_INTERVAL"] = "50",
        };
        await server.StartAsync(Cancel);
        await using var client = new EtcdClient(server.ClientUrl);
        await client.Kv.PutAsync("a", "1", null, Cancel);

        Assert.Contains("member-7", await receiver.WaitForAsync("traces", "/oncepb.KV/Put"), StringComparison.Ordinal);
        Assert.Contains("member-7", await receiver.WaitForAsync("metrics", "kestrel.active_connections"), StringComparison.Ordinal);
        Assert.Contains("member-7", await receiver.WaitForAsync("logs", "ready to serve client requests"), StringComparison.Ordinal);
        using var http = new HttpClient();
        Assert.Equal(
            """{"health":"true","reason":""}""", await http.GetStringAsync(new Uri(server.ClientUrl + "/health"), Cancel));
    }

    /// <summary>An endpoint may be that of one signal, and a signal may have no exporter; what has none is sent nowhere.</summary>
    [Fact]
    public async Task Signals_go_where_their_own_variables_say_or_nowhere()
    {
        await using OtlpReceiver all = await OtlpReceiver.StartAsync();
        await using OtlpReceiver traces = await OtlpReceiver.StartAsync();
        await using var onlyTraces = ServerProcess.Create(ServerProgram.Ours);
        onlyTraces.Environment = Variables(("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", traces.Address + "/v1/traces"));
        await using var noTraces = ServerProcess.Create(ServerProgram.Ours);
        noTraces.Environment = Variables(("OTEL_EXPORTER_OTLP_ENDPOINT", all.Address), ("OTEL_TRACES_EXPORTER", "none"));
        foreach (ServerProcess server in new[] { onlyTraces, noTraces })
        {
            await server.StartAsync(Cancel);
            await using var client = new EtcdClient(server.ClientUrl);
            await client.Kv.PutAsync("a", "1", null, Cancel);
        }

        await traces.WaitForAsync("traces", "/oncepb.KV/Put");
        await all.WaitForAsync("metrics", "kestrel.active_connections");
        await all.WaitForAsync("logs", "ready to serve client requests");
        // What is on its way is sent before a member has ended.
        await onlyTraces.TerminateAsync(Cancel);
        await noTraces.TerminateAsync(Cancel);
        Assert.Equal(["/v1/traces"], traces.Paths);
        Assert.Equal(["/v1/logs", "/v1/metrics"], all.Paths);
    }

    /// <summary>etcd's flags name a receiver of OTLP over gRPC.</summary>
    [Fact]
    public async Task Flags_send_spans_to_a_receiver_that_speaks_gRPC()
    {
        var spans = new TaskCompletionSource<string>();
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, listen => listen.Protocols = HttpProtocols.Http2));
        await using WebApplication receiver = builder.Build();
        receiver.Run(async http =>
        {
            using var body = new MemoryStream();
            await http.Request.Body.CopyToAsync(body);
            string text = Encoding.Latin1.GetString(body.ToArray());
            if (text.Contains("/oncepb.KV/Put", StringComparison.Ordinal))
            {
                spans.TrySetResult(http.Request.Path + text);
            }

            http.Response.ContentType = "application/grpc";
            http.Response.AppendTrailer("grpc-status", "0");
            await http.Response.Body.WriteAsync(new byte[5]);
        });
        await receiver.StartAsync(Cancel);
        string address = receiver.Urls.Single()["http://".Length..];
        await using ServerProcess server = await ServerProcess.StartAsync(
            ServerProgram.Ours,
            ["--enable-distributed-tracing", "--distributed-tracing-address", address, "--distributed-tracing-instance-id=m7", "--distributed-tracing-sampling-rate=1000000"],
            Cancel);
        await using var client = new EtcdClient(server.ClientUrl);
        await client.Kv.PutAsync("a", "1", null, Cancel);

        string sent = await spans.Task.WaitAsync(Patience, Cancel);
        Assert.StartsWith("/opentelemetry.proto.collector.trace.v1.TraceService/Export", sent, StringComparison.Ordinal);
        Assert.Contains("m7", sent, StringComparison.Ordinal);
    }

    private static Dictionary<string, string> Variables(params (string Name, string Value)[] more) => new(more.Select(v => KeyValuePair.Create(v.Name, v.Value)))
    {
        ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf",
        ["OTEL_BSP_SCHEDULE_DELAY"] = "50",
        ["OTEL_BLRP_SCHEDULE_DELAY"] = "50",
        ["OTEL_METRIC_EXPORT_INTERVAL"] = "50",
    };
}
