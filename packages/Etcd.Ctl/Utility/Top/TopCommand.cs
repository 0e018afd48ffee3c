using System.Text;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Cluster.Endpoints;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Ctl.Utility.Top;

/// <summary>
/// <c>top [PREFIX]</c>: the prefixes that fill the store, those that are written most, and the heaviest callers. etcd's own etcdctl has no such
/// command.
/// </summary>
internal sealed class TopCommand : ClientCommand
{
    // A prefix has a line if it has a twentieth of the whole.
    private const int Lines = 20;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan SurveyPause = TimeSpan.FromSeconds(30);

    // Reading all keys may take a twentieth of the time.
    private const int SurveyPauseFactor = 20;

    private readonly Flag<bool> _once = Flag.Switch("once", "print one report and exit");
    private readonly Flag<long> _history = Flag.Number("history", "with --once: number of recent revisions in which to count writes", 1000);
    private readonly Flag<TimeSpan> _interval = Flag.Duration("interval", "refresh interval", TimeSpan.FromSeconds(2));
    private readonly Flag<string> _separator = Flag.Text("separator", "character that ends a prefix", "/");
    private readonly Flag<bool> _cluster = EndpointList.ClusterFlag();

    public TopCommand()
        : base("top [options] [prefix]", "Shows the largest and most written prefixes, and the heaviest callers", CommandGroups.Utility)
    {
        Add(_once, _history, _interval, _separator, _cluster);
    }

    public override string Details => """
        Shows the largest and most frequently written prefixes, and the heaviest callers.

        A prefix is listed if it accounts for at least 5% of the total, excluding nested prefixes that are listed separately.
        Sizes cover keys and values, but not history. All keys are read, but values are sampled, so sizes in large stores are estimates.
        Callers are those of the given endpoints, or of all members with --cluster, whatever keys they use. They need the role root.

          etcdctl top
          etcdctl top --once /registry/
        """;

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments.Count > 1)
            throw Refusals.BadArguments("top takes at most one prefix");

        byte[] separator = Encoding.UTF8.GetBytes(call.Get(_separator));
        if (separator.Length != 1)
            throw Refusals.BadArguments("--separator must be one character of ASCII");

        if (call.Get(_interval) <= TimeSpan.Zero || call.Get(_history) < 1)
            throw Refusals.BadArguments("--interval and --history must be positive");

        var range = EtcdRange.Prefix(call.Arguments.Count == 0 ? default(EtcdKey) : RawText.Encode(call.Arguments[0]));
        await using var server = ServerConnection.Open(call);
        if (!call.Get(_once) && server.Style.Format != "simple")
            throw new CommandFailedException(ExitCodes.BadFeature, $"{server.Style.Format} is only supported with --once");

        IReadOnlyList<string> endpoints = await EndpointList.ReadAsync(server, call, _cluster, cancellation);
        if (call.Get(_once))
            await ShowOnceAsync(server, range, separator[0], call.Get(_history), ReadCallersAsync, cancellation);
        else
            await ShowAsync(server.Client, call, range, separator[0], ReadCallersAsync, cancellation);

        Task<CallerSurvey> ReadCallersAsync(CancellationToken stop) => CallerSurvey.ReadAsync(
            endpoints.Select(endpoint => server.Client.CreateCallInvoker(server.Settings.AddressOf(endpoint))),
            server.Settings.Options.Timeout, stop);
    }

    private static async Task ShowOnceAsync(
        ServerConnection server, EtcdRange range, byte separator, long history, Func<CancellationToken, Task<CallerSurvey>> readCallers,
        CancellationToken cancellation)
    {
        // First, so that the reads below are not among the calls.
        CallerSurvey callers = await readCallers(cancellation);
        StoreSurvey survey = await StoreSurvey.ReadAsync(server.Client.Kv, range, separator, Lines, cancellation);
        RecentWrites recent = await RecentWrites.OfHistoryAsync(server.Client, range, survey.Revision, history, cancellation);
        PrefixTree writes = recent.Sum(separator, Lines).Prefixes;
        server.Print(new CommandOutput
        {
            Simple = o => WriteLines(
                o, [.. TopText.OfStore(survey), "", .. TopText.OfWrites(writes, $"in the last {history} revisions", null),
                    .. TopText.OfCallers(callers)]),
            Json = json => TopJson.Write(json, survey, writes, callers),
        });
    }

    private async Task ShowAsync(
        EtcdClient client, Invocation call, EtcdRange range, byte separator, Func<CancellationToken, Task<CallerSurvey>> readCallers,
        CancellationToken cancellation)
    {
        using var interruptHandler = new InterruptHandler(cancellation);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(interruptHandler.Token);
        var writes = new RecentWrites(TimeProvider.System, Window);
        StoreSurvey? survey = null;
        CallerSurvey? callers = null;
        Task[] readers =
        [
            writes.WatchAsync(client, range, ending.Token),
            SurveyAsync(client.Kv, range, separator, found => Volatile.Write(ref survey, found), ending.Token),
            FollowCallersAsync(),
        ];
        using var screen = new TopScreen(call.Terminal.Output);
        try
        {
            do
            {
                (PrefixTree prefixes, TimeSpan time) = writes.Sum(separator, Lines);
                IEnumerable<string> store = Volatile.Read(ref survey) is { } known ? TopText.OfStore(known) : ["reading all keys ..."];
                IEnumerable<string> heaviest = Volatile.Read(ref callers) is { } seen ? TopText.OfCallers(seen) : [];
                screen.Show([.. store, "", .. TopText.OfWrites(prefixes, $"in the last {time.TotalSeconds:0} seconds", time), .. heaviest]);
                if (Array.Find(readers, r => r.IsCompleted) is { } ended)
                    await ended;
            }
            while (await screen.WaitAsync(call.Get(_interval), interruptHandler.Token));
        }
        finally
        {
            await ending.CancelAsync();
            await Task.WhenAll(readers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task FollowCallersAsync()
        {
            while (true)
            {
                Volatile.Write(ref callers, await readCallers(ending.Token));
                await Task.Delay(call.Get(_interval), ending.Token);
            }
        }
    }

    private static async Task SurveyAsync(IEtcdKv kv, EtcdRange range, byte separator, Action<StoreSurvey> found, CancellationToken cancellation)
    {
        while (true)
        {
            long started = TimeProvider.System.GetTimestamp();
            found(await StoreSurvey.ReadAsync(kv, range, separator, Lines, cancellation));
            TimeSpan pause = TimeProvider.System.GetElapsedTime(started) * SurveyPauseFactor;
            await Task.Delay(pause > SurveyPause ? pause : SurveyPause, cancellation);
        }
    }

    private static void WriteLines(ByteOutput output, IEnumerable<string> lines)
    {
        foreach (string line in lines)
            output.WriteLine(line);
    }
}
