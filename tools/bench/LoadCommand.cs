using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Etcd.Bench.Load;
using Etcd.Bench.Options;
using Etcd.Bench.Watch;
using Google.Protobuf;

namespace Etcd.Bench;

/// <summary>The command <c>load</c>: runs one load against a running server.</summary>
internal static class LoadCommand
{
    private const int ErrorsShownMax = 5;

    private static readonly Option<(string Host, int Port)> Endpoint = new("--endpoint")
    {
        Description = "server address, without TLS [default: 127.0.0.1:2379]",
        HelpName = "HOST:PORT",
        CustomParser = ParseEndpoint,
    };

    private static readonly Option<WorkloadKind> Workload = Values.Choice(
        "--workload",
        "range is a linearizable read of one key; sdk-put is a retryable put; the others are as in etcd's benchmark",
        WorkloadKind.Put);
    private static readonly Option<int> Clients = Values.Whole("--clients", "number of clients, each with one request in flight", 100);

    private static readonly Option<double> Rate = Values.Number(
        "--rate",
        "requests per second in an open loop; latency is measured from when a request was due, and --clients "
        + "limits concurrency",
        null,
        0);

    private static readonly Option<int> Total = Values.Whole("--total", "stop after this many requests instead of --seconds, with no ramp-up", null);
    private static readonly Option<bool> WithPreload = new("--preload") { Description = "first put each key of the key space once" };
    private static readonly Option<int> Process = Values.Whole("--pid", "server process whose CPU time to report", null);

    private static readonly Option<string> Token = new("--token") { Description = "token of a user who may read and write the keys from 0 to :" };
    private static readonly Option<int> Watchers = Values.Whole("--watchers", "number of watchers of all its keys, a hundred per stream", null);

    public static Command Create()
    {
        var command = new Command("load", "Generates load against a running server.")
        {
            Endpoint, Workload, Clients, Rate, Total, WithPreload, Process, Token, Watchers,
        };
        command.AddLoad();
        command.SetAction((typed, stop) => RunAsync(Read(typed), typed.GetValue(Process), typed.GetValue(WithPreload), typed.GetValue(Watchers), stop));
        return command;
    }

    private static async Task<int> RunAsync(LoadOptions options, int process, bool preload, int watchers, CancellationToken cancellationToken)
    {
        if (preload)
            Preload(options, cancellationToken);
        await using var crowd = new WatchCrowd(options.Ports[0], watchers, watchersPerStream: 100, options.Host, options.Token);
        if (watchers > 0)
            await crowd.CreateAsync(watchers, new() { Key = ByteString.CopyFromUtf8("0"), RangeEnd = ByteString.CopyFromUtf8(":") }, cancellationToken).ConfigureAwait(false);
        LoadResult result = LoadGenerator.Run(options, process == 0 ? [] : [process], cancellationToken);
        Print(options, result);
        if (watchers > 0)
            Console.WriteLine($"watch events    {crowd.Events}, including the ramp-up");
        return result.Errors.Total == 0 ? 0 : 1;
    }

    internal static LoadOptions Read(ParseResult typed)
    {
        (string host, int port) = typed.HasAny(Endpoint) ? typed.GetValue(Endpoint) : ("127.0.0.1", 2379);
        return LoadSettings.Read(typed, host, port) with
        {
            Workload = typed.GetValue(Workload),
            Clients = typed.GetValue(Clients),
            Rate = typed.GetValue(Rate),
            Token = typed.GetValue(Token),
            CallsMax = typed.GetValue(Total),
        };
    }

    private static (string Host, int Port) ParseEndpoint(ArgumentResult result)
    {
        string endpoint = result.Tokens[0].Value;
        string text = endpoint.StartsWith("http://", StringComparison.Ordinal) ? endpoint["http://".Length..] : endpoint;
        int colon = text.LastIndexOf(':');
        if (colon > 0 && int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port))
            return (text[..colon].Trim('[', ']'), port);
        result.AddError($"--endpoint {endpoint}: HOST:PORT is needed");
        return default;
    }

    private static void Preload(LoadOptions options, CancellationToken cancellationToken)
    {
        LoadResult result = LoadGenerator.Run(options.ForPreload(), [], cancellationToken);
        if (result.Errors.Total > 0)
            throw new LoadFailedException($"preload: {result.Errors.MostFrequent.First().Key}");
    }

    private static void Print(LoadOptions options, LoadResult result)
    {
        string mode = options.Rate > 0 ? FormattableString.Invariant($"open loop at {options.Rate:0}/s") : "closed loop";
        LatencyHistogram latency = result.Latency;
        Console.WriteLine(FormattableString.Invariant($"""
            workload        {Values.NameOf(options.Workload)}, {options.Clients} clients on {options.ConnectionCount} connections, {mode}
            calls           {result.Calls} in {result.Elapsed.TotalSeconds:0.00} s
            calls/s         {result.CallsPerSecond:0}
            latency         p50 {latency.Percentile(50) / 1e6:0.000} ms, p99 {latency.Percentile(99) / 1e6:0.000} ms, p99.9 {latency.Percentile(99.9) / 1e6:0.000} ms, max {latency.Max / 1e6:0.000} ms
            generator CPU   {result.GeneratorMicrosecondsPerCall:0.0} us/call
            """));
        if (result.ServerMicrosecondsPerCall is double server)
            Console.WriteLine(FormattableString.Invariant($"server CPU      {server:0.0} us/call"));
        Console.WriteLine(FormattableString.Invariant($"other CPU       {result.OtherCpuShare * 100:0}% of the processors"));
        Console.WriteLine($"errors          {result.Errors.Total}");
        foreach ((string error, long count) in result.Errors.MostFrequent.Take(ErrorsShownMax))
            Console.WriteLine($"  {count}x {error}");
    }
}
