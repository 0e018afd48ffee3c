using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Comparison;

/// <summary>
/// Turns what a program printed into the lines of a transcript. What depends on the run and not on the server's behaviour gets a name:
/// times taken and left, the size and the bytes of a database, leases in keys of locks. Bytes that etcdctl writes in base64 are shown as text.
/// </summary>
internal static partial class TranscriptOutputNormalizer
{
    /// <summary>What stands in the place of an empty line.</summary>
    private const string Empty = "<empty>";

    private const string InitialCluster = "ETCD_INITIAL_CLUSTER=\"";

    private const string Retry = "{\"level\":\"warn\",\"logger\":\"etcd-client\",\"msg\":\"retrying of unary invoker failed\",\"attempt\":0,\"error\":\"";

    private static readonly string[] FieldsOfTheRun = ["ts", "caller", "target", "peer", "method", "took", "stack", "limit"];

    private static readonly JsonSerializerOptions Relaxed = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The lines of a command that has ended: stdout, stderr, and how it ended if it failed.</summary>
    public static IEnumerable<string> Of(CommandResult result) =>
    [
        .. Of(Split(result.Stdout)),
        .. Of(Split(result.Stderr)).Select(l => "2> " + l),
        .. result.ExitCode == 0 ? [] : new[] { $"exit {result.ExitCode}" },
    ];

    /// <summary>The lines of an output.</summary>
    public static IEnumerable<string> Of(IEnumerable<string> output) => WithoutRetries(output).Select(Even);

    /// <summary>JSON in one line without spaces.</summary>
    public static string Json(JsonNode node) => node.ToJsonString(Relaxed);

    /// <summary>Puts names in the place of what depends on the run.</summary>
    public static string Even(string line)
    {
        line = line.StartsWith("{\"level\":", StringComparison.Ordinal) ? OfLog(line) : line;
        if (line.StartsWith('{') || line.StartsWith('['))
        {
            line = Bytes().Replace(line, m => m.Groups[1].Value + Plain(m.Groups[2].Value));
        }

        if (line.StartsWith(InitialCluster, StringComparison.Ordinal))
        {
            // The id of a member that was added has the time in it, and with it the order of all is chance.
            line = InitialCluster + string.Join(',', line[InitialCluster.Length..^1].Split(',').Order(StringComparer.Ordinal)) + '"';
        }

        line = Took().Replace(line, "$1<time>");
        line = TimeLeft().Replace(line, "<seconds>");
        line = SizeText().Replace(Size().Replace(line, "<size>"), "<size>");
        line = Percentage().Replace(line, "<percent>");
        line = LeaseInKey().Replace(line, "/<lease>");
        if (line.Length > 0 && "+|┌├│└".Contains(line[0], StringComparison.Ordinal))
        {
            // Tables are as wide as what was replaced.
            line = Widths().Replace(TimeCell().Replace(line, "<time>"), "$1");
        }

        line = Unprintable().Replace(line, m => string.Concat(m.Value.Select(c => string.Create(CultureInfo.InvariantCulture, $"\\x{(int)c:x2}")))).TrimEnd();
        return line.Length == 0 ? Empty : line;
    }

    /// <summary>What the bytes of a snapshot decide, which are not compared here: Snapshots/SnapshotInteropTests holds the content.</summary>
    public static string OfSnapshot(string line) =>
        FieldOfFile().Replace(HashOfFile().Replace(Time().Replace(line, "<time>"), "$1<hash>$2<records>"), "<of the bytes>");

    private static string[] Split(string text) => text.Length == 0 ? [] : (text.EndsWith('\n') ? text[..^1] : text).Split('\n');

    /// <summary>How often a client has tried again is its own business: of such lines one is kept.</summary>
    private static IEnumerable<string> WithoutRetries(IEnumerable<string> output)
    {
        bool told = false;
        foreach (string line in output)
        {
            bool tells = line.Contains("retrying of unary invoker failed", StringComparison.Ordinal);
            if (!(tells && told))
            {
                yield return line;
            }

            told |= tells;
        }
    }

    /// <summary>A line of a log: of that about a refused call only the error.</summary>
    private static string OfLog(string line)
    {
        JsonObject entry = JsonNode.Parse(line)!.AsObject();
        foreach (string field in FieldsOfTheRun)
        {
            entry.Remove(field);
        }

        line = Json(entry);
        return line.StartsWith(Retry, StringComparison.Ordinal) ? entry["error"]!.GetValue<string>() : line;
    }

    private static string Plain(string base64)
    {
        try
        {
            return JsonSerializer.Serialize(Encoding.Latin1.GetString(Convert.FromBase64String(base64)), Relaxed);
        }
        catch (FormatException)
        {
            return $"\"{base64}\"";
        }
    }

    [GeneratedRegex(@"((?<=""(?:key|value|range_end)"":)|(?<=""keys"":\[(?:""[^""]*"",)*))""([A-Za-z0-9+/]+=*)""")]
    private static partial Regex Bytes();

    [GeneratedRegex("/[0-9a-f]{12,16}\\b")]
    private static partial Regex LeaseInKey();

    [GeneratedRegex("(took[\" ]*(?:[:=] ?\"?)?)[0-9.]+[mµn]?s")]
    private static partial Regex Took();

    // Of a lease that is there; a time that was granted stays.
    [GeneratedRegex("(?<=remaining\\()[0-9]+|(?<=\"ttl\":)[0-9]+(?=,\"granted)|(?<=\"TTL\":\")[0-9]+(?=\",\"granted)|(?<=^\"TTL\" : )[0-9]+")]
    private static partial Regex TimeLeft();

    [GeneratedRegex("(?<=\"dbSize(?:InUse)?\":|\"DBSize(?:InUse)?\" : )[0-9]+")]
    private static partial Regex Size();

    [GeneratedRegex("\\b[0-9.]+ [kMG]?B\\b")]
    private static partial Regex SizeText();

    // How much of a database is in use.
    [GeneratedRegex("\\b[0-9]+%")]
    private static partial Regex Percentage();

    [GeneratedRegex("\\b[0-9.]+[mµn]?s\\b")]
    private static partial Regex TimeCell();

    [GeneratedRegex("([-─ ])\\1+")]
    private static partial Regex Widths();

    // The status of a snapshot: "5ad7c1b2, 4, 12, 20 kB" and "| 5ad7c1b2 | 4 | 12 | 20 kB |".
    [GeneratedRegex("^((?:[|│] )?)[0-9a-f]+((?:,| [|│]) +[0-9]+(?:,| [|│]) +)[0-9]+(?=(?:,| [|│]) +<size>)")]
    private static partial Regex HashOfFile();

    [GeneratedRegex("(?<=\"(?:hash|totalKey|totalSize)\":|^\"(?:Hash|Keys|Size)\" : |-bytes(?:-diff)?\": )-?[0-9]+")]
    private static partial Regex FieldOfFile();

    [GeneratedRegex("[0-9-]+T[0-9:]+Z")]
    private static partial Regex Time();

    [GeneratedRegex("[^\\t\\x20-\\x7e─-╿]+")]
    private static partial Regex Unprintable();
}
