using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Bench.Failover;
using Etcd.Bench.Faults.Clients;
using Etcd.Bench.Faults.Scenarios;
using Etcd.Bench.Load;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Bench.Faults.Application;

/// <summary>Takes the leader from a cluster of three on loopback in several ways, each under a fresh <see cref="SdkLoad"/>.</summary>
internal sealed class ApplicationRun(RunningServer server, FaultOptions options, CancellationToken cancellationToken)
{
    public const int Members = 3;
    public const int ForwardedPutsPerSecond = 100;

    // Between faults: clients reconnect to a restarted member, and it compiles its request path.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(1.5);

    // The time under load before a fault and after it.
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(250);

    // Keeps a killed leader out of the election, and its restart off the CPU meanwhile.
    private static readonly TimeSpan Downtime = TimeSpan.FromSeconds(2);

    private readonly List<Task<RequestFigures>> _forwarded = [];
    private (long From, long To)? _latePeriod;

    public async Task<ApplicationFigures[]> RunAsync() =>
    [
        await MeasureAsync($"{options.Kills} × SIGKILL of the leader", options.Kills, KillAsync),
        await MeasureAsync($"SIGSTOP of the leader for {options.Pause.TotalSeconds:0} s", 1, () => PauseAsync(options.Pause)),
        await MeasureAsync("rolling restart", 1, RestartAllAsync),
        await MeasureAsync($"{2 * options.Kills} × leadership transfer", 2 * options.Kills, TransferAsync),
    ];

    private async Task<ApplicationFigures> MeasureAsync(string fault, int repetitions, Func<Task> inject)
    {
        Console.WriteLine($"{server.Side.Name}: {fault} ...");
        _forwarded.Clear();
        _latePeriod = null;
        await using var load = new SdkLoad(options.ConnectionString(server.Members.Select(member => member.Port)), cancellationToken);
        await load.StartAsync();

        long from = Stopwatch.GetTimestamp();
        for (int i = 0; i < repetitions; i++)
            await inject();
        long to = Stopwatch.GetTimestamp();

        await load.StopAsync();
        foreach ((string error, int count) in load.Errors)
            Console.WriteLine($"  {count} errors: {error}");
        TimeSpan? late = _latePeriod is { } period ? load.Summarize(period.From, period.To).Calls.Max(calls => calls.Slowest) : null;
        return new ApplicationFigures(fault, server.Side, load.Summarize(from, to), await Task.WhenAll(_forwarded), late);
    }

    private async Task KillAsync()
    {
        BenchMember leader = await LeaderAsync();
        await WhileForwardingAsync(leader, () =>
        {
            leader.Kill();
            return Task.Delay(Downtime, cancellationToken);
        });
        await RestartAsync(leader);
    }

    private async Task PauseAsync(TimeSpan duration)
    {
        BenchMember leader = await LeaderAsync();
        await WhileForwardingAsync(leader, () =>
        {
            leader.Pause();
            return Task.Delay(duration / 2, cancellationToken);
        });
        long half = Stopwatch.GetTimestamp();
        await Task.Delay(duration / 2, cancellationToken);
        _latePeriod = (half, Stopwatch.GetTimestamp());
        Evidence.Require(leader.IsPaused, "process not stopped");
        leader.Resume();
        await SettleAsync();
    }

    private async Task RestartAllAsync()
    {
        foreach (BenchMember member in server.Members)
        {
            member.RequestStop();
            await RestartAsync(member);
        }
    }

    private async Task TransferAsync()
    {
        BenchMember leader = await LeaderAsync();
        BenchMember next = FollowersOf(leader)[Random.Shared.Next(Members - 1)];
        var move = new MoveLeaderRequest { TargetID = (await StatusAsync(next))?.Id ?? 0 };
        await WhileForwardingAsync(leader, () => GrpcCall.SendAsync(leader.Port, "Maintenance/MoveLeader", move.ToByteArray(), cancellationToken));
    }

    /// <summary>Sends plain puts through the followers, from before the fault until they have a new leader.</summary>
    private async Task WhileForwardingAsync(BenchMember leader, Func<Task> inject)
    {
        BenchMember[] followers = FollowersOf(leader);
        ulong deposed = (await StatusAsync(leader) ?? throw server.Explain("the leader does not respond")).Id;
        using var stop = new CancellationTokenSource();
        var history = new RequestHistory();
        int sent = 0;
        Task puts = OpenLoop.RunAsync(ForwardedPutsPerSecond, () => PutAsync(followers[sent++ % followers.Length]), history, stop.Token);
        try
        {
            await Task.Delay(Margin, cancellationToken);
            long from = Stopwatch.GetTimestamp();
            await inject();
            Evidence.Require(await Polling.UntilAsync(IsReplacedAsync, cancellationToken), "the leader was not replaced");
            await Task.Delay(Margin, cancellationToken);
            _forwarded.Add(SummarizeAsync(from, Stopwatch.GetTimestamp()));
        }
        finally
        {
            await stop.CancelAsync();
        }

        async Task<bool> IsReplacedAsync() => await StatusAsync(followers[0]) is { Leader: not 0 and ulong now } && now != deposed;

        // The next repetition need not wait for the puts that hang.
        async Task<RequestFigures> SummarizeAsync(long from, long to)
        {
            await puts;
            return history.Summarize(from, to);
        }
    }

    private static async Task PutAsync(BenchMember member)
    {
        using var deadline = new CancellationTokenSource(MemberClient.Deadline);
        if (!await GrpcCall.PutAsync(member.Port, FailoverRun.PutRequest(0), deadline.Token))
            throw new LoadFailedException($"a put through {member.Name} failed");
    }

    private async Task RestartAsync(BenchMember member)
    {
        Evidence.Require(await Polling.UntilAsync(() => Task.FromResult(member.HasExited), cancellationToken), "process still running");
        member.Restart();
        await SettleAsync();
    }

    private async Task SettleAsync()
    {
        await LeaderAsync();
        await Task.Delay(Settling, cancellationToken);
    }

    private BenchMember[] FollowersOf(BenchMember leader) => [.. server.Members.Where(member => member != leader)];

    private Task<BenchMember> LeaderAsync() => OffPoolAsync(() => server.WaitForLeader(cancellationToken));

    private Task<MemberStatus?> StatusAsync(BenchMember member) => OffPoolAsync(() => GrpcCall.Status(member.Port, cancellationToken));

    // A blocked pool thread would delay the measured calls.
    private Task<T> OffPoolAsync<T>(Func<T> blocking) =>
        Task.Factory.StartNew(blocking, cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
