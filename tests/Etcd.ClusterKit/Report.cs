using System.Text.Json.Nodes;
using Etcd.TestKit.Processes;

namespace Etcd.ClusterKit;

/// <summary>The output of <c>etcdctl diagnose -w json</c>.</summary>
internal sealed class Report(CommandResult result)
{
    private readonly JsonNode _json = result.Stdout.StartsWith('{') ? JsonNode.Parse(result.Stdout)! : throw new InvalidOperationException($"no report: {result}");

    public int ExitCode => result.ExitCode;

    public int? FailureTolerance => (int?)_json["failure_tolerance"];

    public string[] Codes => [.. Findings.Select(static f => (string)f["code"]!).Distinct().Order(StringComparer.Ordinal)];

    public string[] Gaps => [.. Items(_json["not_checked"]).Select(static gap => (string)gap!)];

    private IEnumerable<JsonNode> Findings => Items(_json["findings"]);

    public string Summary(string code) => (string)Find(code)["summary"]!;

    public string? Quote(string code) => (string?)Find(code)["quote"];

    public string Advice(string code) => string.Join('\n', Items(Find(code)["advice"]).Select(static step => (string)step["text"]!));

    public string[] Commands(string code) => [.. Items(Find(code)["advice"]).SelectMany(static step => Items(step["commands"])).Select(static c => (string)c!)];

    public override string ToString() => result.ToString();

    private static IEnumerable<JsonNode> Items(JsonNode? list) => list?.AsArray().OfType<JsonNode>() ?? [];

    private JsonNode Find(string code) => Findings.First(f => (string)f["code"]! == code);
}
