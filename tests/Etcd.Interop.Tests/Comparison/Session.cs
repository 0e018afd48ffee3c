using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Interop.Tests.Comparison;

/// <summary>One run of a transcript against a fresh member or cluster: knows each kind of line that docs/internals/testing.md lists.</summary>
internal sealed partial class Session(Target target, CtlProgram ctl) : IAsyncDisposable
{
    /// <summary>Ends a command whose answer comes in no order.</summary>
    private const string Sort = " | sort";

    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, Job> _jobs = [];

    /// <summary>Whether the expected output may be out of date. Then "eventually" takes whatever comes after <see cref="SettleTime"/>.</summary>
    public bool IsRecording { get; init; }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>Carries out a command.</summary>
    /// <param name="exchange">The command.</param>
    /// <param name="expected">What it is to answer, which matters only where that takes a while.</param>
    public async Task<IReadOnlyList<string>> AskAsync(Transcript.Exchange exchange, IReadOnlyList<string> expected)
    {
        bool isSorted = exchange.Command.EndsWith(Sort, StringComparison.Ordinal);
        string command = isSorted ? exchange.Command[..^Sort.Length] : exchange.Command;
        string input = string.Concat(exchange.Input.Select(l => TranscriptSyntax.Expand(l) + "\n"));
        long started = Stopwatch.GetTimestamp();
        string[] answer = [];
        await UntilAsync(async () =>
        {
            IEnumerable<string> lines = (await RunAsync(command, input)).Select(target.Names.Hide);
            answer = [.. isSorted ? lines.Order(StringComparer.Ordinal) : lines];
            return !command.StartsWith("eventually ", StringComparison.Ordinal) || answer.SequenceEqual(expected)
                || Stopwatch.GetElapsedTime(started) > (IsRecording ? SettleTime : Patience); // The caller reports the difference.
        }, command);
        return answer;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Job job in _jobs.Values)
            await job.DisposeAsync();
    }

    private Task<IEnumerable<string>> RunAsync(string command, string input) =>
        Etcdctl().Match(command) is { Success: true } etcdctl ? RunEtcdctlAsync(etcdctl, input)
        : Etcdutl().Match(command) is { Success: true } etcdutl ? RunEtcdutlAsync(etcdutl.Groups["line"].Value)
        : JobDoes().Match(command) is { Success: true } job ? HearAsync(_jobs[job.Groups["job"].Value], job)
        : MemberDoes().Match(command) is { Success: true } member ? WatchMemberAsync(int.Parse(member.Groups[1].ValueSpan), member.Groups[2].Value)
        : Watches().Match(command) is { Success: true } watches ? WaitForWatchesAsync("etcd_debugging_mvcc_watcher_total " + watches.Groups[1].Value)
        : Get().Match(command) is { Success: true } get ? GetAsync(get.Groups[1].Value)
        : Grpc().Match(command) is { Success: true } grpc ? CallAsync(grpc.Groups[1].Value, grpc.Groups[2].Value, grpc.Groups[3].Value)
        : throw new FormatException($"nobody understands: {command}");

    private async Task<IEnumerable<string>> RunEtcdctlAsync(Match match, string input)
    {
        int member = match.Groups["at"] is { Success: true } at ? int.Parse(at.ValueSpan, CultureInfo.InvariantCulture) : 0;
        IReadOnlyList<string> words = TranscriptSyntax.Split(target.Names.Resolve(match.Groups["line"].Value));
        if (!words.Any(w => w.StartsWith("--endpoints", StringComparison.Ordinal)))
            words = ["--endpoints", target.EndpointOf(member), .. words];

        var variables = match.Groups["variable"].Captures.Select(v => v.Value.Split('=', 2)).ToDictionary(v => v[0], v => target.Names.Resolve(v[1]));
        if (match.Groups["job"] is { Success: true } job)
        {
            if (_jobs.Remove(job.Value, out Job? before))
                await before.DisposeAsync();

            _jobs[job.Value] = new Job(ctl.StartReading(words, variables));
            return [];
        }

        CommandResult result = await ctl.RunAsync(words, input, Cancellation, variables);
        if (match.Groups["name"] is { Success: true } name)
        {
            Match id = NewId().Match(result.Stdout);
            Assert.True(id.Success, result.ToString());
            ulong value = ulong.Parse(id.Value, id.Groups["hex"].Success ? NumberStyles.HexNumber : NumberStyles.None, CultureInfo.InvariantCulture);
            if (words.Contains("lease"))
            {
                target.NameLease(name.Value, value, member);
            }
            else
            {
                target.Names.AddId(name.Value, value);
            }
        }

        IEnumerable<string> lines = TranscriptOutputNormalizer.Of(result);
        return words.Contains("snapshot") ? lines.Select(TranscriptOutputNormalizer.OfSnapshot) : lines;
    }

    private async Task<IEnumerable<string>> RunEtcdutlAsync(string line) =>
        TranscriptOutputNormalizer.Of(await ctl.RunUtlAsync(TranscriptSyntax.Split(target.Names.Resolve(line)), Cancellation)).Select(TranscriptOutputNormalizer.OfSnapshot);

    private static async Task<IEnumerable<string>> HearAsync(Job job, Match match)
    {
        switch (match.Groups["does"].Value)
        {
            case "ends":
                return await job.EndsAsync(Cancellation);
            case "is interrupted":
                return await job.IsInterruptedAsync(Cancellation);
            case "reads no more":
                return await job.ReadsNoMoreAsync(Cancellation);
            case "is killed":
                job.Kill();
                return [];
            case { } prints when match.Groups["lines"] is { Success: true } lines:
                return await job.PrintsAsync(int.Parse(lines.ValueSpan), prints.Contains("at least", StringComparison.Ordinal), Cancellation);
            default:
                job.Reads(match.Groups["text"].Value);
                return [];
        }
    }

    private async Task<IEnumerable<string>> WatchMemberAsync(int index, string does)
    {
        ServerCluster cluster = target.Cluster!;
        switch (does)
        {
            case "leads":
                await cluster.MakeLeaderAsync(cluster.Members[index], Cancellation);
                return [];
            case "starts":
                ClusterMember added = cluster.Add(target.Spare!);
                await added.LaunchAsync();
                await cluster.WaitUntilLevelAsync(Cancellation);
                await cluster.WaitUntilKnownAsync(added, cluster.Members.Where(m => m != added), Cancellation);
                return [];
            default:
                return [$"exit {(await cluster.Members[index].Process.WaitForExitAsync(Cancellation)).ExitCode}"];
        }
    }

    /// <summary>Waits until the member has as many watches, which hear from then on what is written.</summary>
    private async Task<IEnumerable<string>> WaitForWatchesAsync(string metric)
    {
        using var http = new HttpClient { BaseAddress = new Uri(target.ClientUrl) };
        await UntilAsync(async () => (await http.GetStringAsync("/metrics", Cancellation)).Split('\n').Contains(metric), metric);
        return [];
    }

    private async Task<IEnumerable<string>> GetAsync(string path)
    {
        using var http = new HttpClient { BaseAddress = new Uri(target.ClientUrl) };
        using HttpResponseMessage answer = await http.GetAsync(path, Cancellation);
        string body = await answer.Content.ReadAsStringAsync(Cancellation);
        return [$"{(int)answer.StatusCode} {answer.Content.Headers.ContentType}", .. TranscriptOutputNormalizer.Of(body.TrimEnd('\n').Split('\n'))];
    }

    private async Task<IEnumerable<string>> CallAsync(string method, string requests, string field)
    {
        JsonArray messages = JsonNode.Parse($"[{target.Names.Resolve(requests, inDecimal: true)}]")!.AsArray();
        IReadOnlyList<JsonNode> answers =
            await GrpcCall.AskAsync(target.Channel.CreateCallInvoker(), method, [.. messages.Select(m => m!)], Cancellation);
        return answers.SelectMany(a => field.Length == 0 || a is JsonValue ? [a] : a[field]?.AsArray().Select(i => i!) ?? [])
            .Select(a => TranscriptOutputNormalizer.Even(a is JsonValue ? a.ToString() : TranscriptOutputNormalizer.Json(a)));
    }

    // [$name = ][eventually ][job: ][VARIABLE=value ]etcdctl[@member] line
    [GeneratedRegex(@"^(?:\$(?<name>[\w-]+) = )?(?:eventually )?(?:(?<job>\w+): )?(?:(?<variable>[A-Z_]+=\S*) )*etcdctl(?:@(?<at>\d))?(?: (?<line>.*))?$")]
    private static partial Regex Etcdctl();

    [GeneratedRegex("^etcdutl (?<line>.*)$")]
    private static partial Regex Etcdutl();

    [GeneratedRegex(@"^(?<job>\w+) (?<does>ends|is interrupted|is killed|prints (?:at least )?(?<lines>\d+) lines?|reads no more|reads: (?<text>.*))$")]
    private static partial Regex JobDoes();

    [GeneratedRegex(@"^member (\d) (leads|starts|stops)$")]
    private static partial Regex MemberDoes();

    [GeneratedRegex("^there (?:is|are) ([0-9]+) watch(?:es)?$")]
    private static partial Regex Watches();

    [GeneratedRegex("^GET (/.*)$")]
    private static partial Regex Get();

    [GeneratedRegex(@"^([\w.]+/\w+)(?: (\{.*?))?(?: \| \.(\w+))?$")]
    private static partial Regex Grpc();

    [GeneratedRegex("(?<=\"ID\" ?: ?)[0-9]+|(?<hex>(?<=^(?:lease |Member +))[0-9a-f]+)")]
    private static partial Regex NewId();
}
