using System.Buffers;
using System.Text;
using System.Text.Json;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Node;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Http;

/// <summary>
/// GET /debug/vars: what Go programs publish through their package expvar, for tools that read it: the command line, memory statistics under Go's
/// names where .NET has an equivalent, the limit of open files, and raft's state.
/// </summary>
internal static class VariablesEndpoint
{
    public static Task Handle(HttpContext http, ApiContext api)
    {
        if (!HttpMethods.IsGet(http.Request.Method))
            return HttpResponses.MethodNotAllowedAsync(http);

        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text, new JsonWriterOptions { Indented = true }))
        {
            json.WriteStartObject();
            if (api.Metrics is { HidesCallers: not true, CommandLine: { } arguments })
                WriteCommandLine(json, arguments);

            json.WriteNumber("file_descriptor_limit", ProcessMetrics.DescriptorsMax() ?? 0);
            WriteMemory(json);
            WriteRaft(json, api.Status);
            json.WriteEndObject();
        }

        return HttpResponses.TextAsync(http, Encoding.UTF8.GetString(text.WrittenSpan), "application/json; charset=utf-8");
    }

    private static void WriteCommandLine(Utf8JsonWriter json, IReadOnlyList<string> arguments)
    {
        json.WriteStartArray("cmdline");
        foreach (string argument in arguments)
            json.WriteStringValue(argument);

        json.WriteEndArray();
    }

    private static void WriteMemory(Utf8JsonWriter json)
    {
        GCMemoryInfo memory = GC.GetGCMemoryInfo();
        json.WriteStartObject("memstats");
        json.WriteNumber("Alloc", GC.GetTotalMemory(forceFullCollection: false));
        json.WriteNumber("TotalAlloc", GC.GetTotalAllocatedBytes());
        json.WriteNumber("Sys", Environment.WorkingSet);
        json.WriteNumber("HeapAlloc", GC.GetTotalMemory(forceFullCollection: false));
        json.WriteNumber("HeapSys", memory.TotalCommittedBytes);
        json.WriteNumber("NumGC", GC.CollectionCount(0));
        json.WriteNumber("PauseTotalNs", (long)GC.GetTotalPauseDuration().TotalNanoseconds);
        json.WriteEndObject();
    }

    private static void WriteRaft(Utf8JsonWriter json, IMemberStatus status)
    {
        json.WriteStartObject("raft.status");
        json.WriteString("id", status.MemberId.ToString());
        json.WriteNumber("term", status.Term.Value);
        json.WriteNumber("commit", status.Committed.Value);
        json.WriteString("lead", status.Leader.ToString());
        json.WriteString("raftState", status.Leader == status.MemberId ? "StateLeader" : "StateFollower");
        json.WriteNumber("applied", status.Applied.Value);
        json.WriteEndObject();
    }
}
