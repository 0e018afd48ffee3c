using System.Diagnostics;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Faults.Clients;
using Etcd.Bench.Load;
using Etcd.Client;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Bench.Faults.Neighbor;

/// <summary>One user floods a cluster of three on loopback in several ways, while a <see cref="QuietService"/> works as another.</summary>
internal sealed class NeighborRun(RunningServer server, int seconds, CancellationToken cancellationToken)
{
    public const int Members = 3;

    private const long QuotaBytes = 512 << 20;
    private const string Password = "bench";
    private const int ListKeys = 2000;
    private const int ListValueBytes = 2500;
    private const int FillRoundsMax = 30;

    private static readonly EtcdCallOptions Patient = new() { Timeout = TimeSpan.FromMinutes(2) };

    private readonly string[] _urls = [.. server.Members.Select(member => $"http://127.0.0.1:{member.Port}")];

    /// <summary>Our server gets the reserve of our deployments, and a memory limit that the watches reach. No user has limits.</summary>
    public static string[] FlagsOf(Side side) =>
    [
        $"--quota-backend-bytes={QuotaBytes}", "--auth-token-ttl=3600",
        .. side.Name == Side.Ours ? ["--quota-reserve-percent=10", "--quota-auto-disarm", "--memory-limit-bytes=536870912"] : Array.Empty<string>(),
    ];

    public async Task<NeighborFigures> RunAsync()
    {
        await CreateUsersAsync();
        await using EtcdClient root = Connect("root");
        await using EtcdClient client = Connect("quiet");
        var quiet = new QuietService(client, cancellationToken);
        await quiet.WriteSettingsAsync();
        await Parallel.ForAsync(0, ListKeys, new ParallelOptions { MaxDegreeOfParallelism = 32, CancellationToken = cancellationToken }, async (i, stop) =>
            await root.Kv.PutAsync($"{FloodCommand.ListPrefix}{i:0000}", new string('v', ListValueBytes), null, stop));
        AuthenticateResponse noisy = await new Auth.AuthClient(root.CreateCallInvoker())
            .AuthenticateAsync(new AuthenticateRequest { Name = "noisy", Password = Password }, cancellationToken: cancellationToken);

        // .NET compiles what runs often, in the members and here.
        await quiet.MeasureAsync(async () => (await FloodAsync(FloodCommand.Kinds[0].Name, noisy.Token)).Period);
        await CompactAsync(root, defragments: true);
        List<FloodFigures> floods = [new("none", await quiet.MeasureAsync(IdleAsync), 0, 0)];
        foreach ((string name, _, _) in FloodCommand.Kinds)
        {
            Console.WriteLine($"{server.Side.Name}: {name} ...");
            bool fills = name == FloodCommand.Kinds[^1].Name;
            Flood flood = default;
            QuietFigures seen = await quiet.MeasureAsync(async () => (flood = await (fills ? FillAsync(name, noisy.Token, root) : FloodAsync(name, noisy.Token))).Period);
            floods.Add(new(name, seen, flood.Succeeded, flood.Failed));
            foreach ((string error, int count) in quiet.Errors)
                Console.WriteLine($"  {count} errors: {error}");

            // Only the last flood is meant to fill the store, and nobody helps after it.
            await CompactAsync(root, defragments: !fills);
        }

        long compacted = Stopwatch.GetTimestamp();
        bool recovers = await Polling.UntilAsync(() => AcceptsAllWritesAsync(root), cancellationToken);
        return new NeighborFigures(server.Side, floods, recovers ? Stopwatch.GetElapsedTime(compacted) : null, await HaveEqualHashesAsync(root));
    }

    private EtcdClient Connect(string user) => new(new EtcdClientOptions { Endpoints = [.. _urls], Username = user, Password = Password });

    private async Task CreateUsersAsync()
    {
        await using var client = new EtcdClient(string.Join(',', _urls));
        foreach ((string user, string? prefix) in new[] { ("root", null), ("quiet", QuietService.Prefix), ("noisy", FloodCommand.Prefix) })
        {
            await client.Auth.AddRoleAsync(user, Patient, cancellationToken);
            await client.Auth.AddUserAsync(user, Password, Patient, cancellationToken);
            await client.Auth.GrantRoleAsync(user, user, Patient, cancellationToken);
            if (prefix is not null)
                await client.Auth.GrantPermissionAsync(user, EtcdPermissionType.ReadWrite, EtcdRange.Prefix(prefix), Patient, cancellationToken);
        }

        await client.Auth.EnableAsync(Patient, cancellationToken);
    }

    private async Task<(long From, long To)> IdleAsync()
    {
        long from = Stopwatch.GetTimestamp();
        await Task.Delay(TimeSpan.FromSeconds(seconds), cancellationToken);
        return (from, Stopwatch.GetTimestamp());
    }

    private async Task<Flood> FloodAsync(string kind, string token)
    {
        string[] command = [typeof(FloodCommand).Assembly.Location, FloodCommand.Name, string.Join(',', _urls), token, kind, $"{seconds}"];
        using Process flood = Process.Start(new ProcessStartInfo("dotnet", command) { RedirectStandardOutput = true })!;
        using CancellationTokenRegistration stop = cancellationToken.Register(flood.Kill);
        string? started = await flood.StandardOutput.ReadLineAsync(cancellationToken);
        long from = Stopwatch.GetTimestamp();
        string[] counts = (await flood.StandardOutput.ReadLineAsync(cancellationToken))?.Split(' ') ?? [];
        long to = Stopwatch.GetTimestamp();
        await flood.WaitForExitAsync(cancellationToken);
        return started == FloodCommand.Started && counts is [var succeeded, var failed]
            ? new Flood((from, to), long.Parse(succeeded, CultureInfo.InvariantCulture), long.Parse(failed, CultureInfo.InvariantCulture))
            : throw new LoadFailedException($"the flood ended with exit code {flood.ExitCode}");
    }

    /// <summary>Floods until the store is full, and then once more.</summary>
    private async Task<Flood> FillAsync(string kind, string token, EtcdClient root)
    {
        Flood all = await FloodAsync(kind, token);
        for (int round = 0; round < FillRoundsMax; round++)
        {
            bool isFull = (await ProbeAsync(root)).Any(put => put.Exception?.InnerException is EtcdException { ErrorId: EtcdErrorId.NoSpace });
            Flood next = await FloodAsync(kind, token);
            all = new Flood((all.Period.From, next.Period.To), all.Succeeded + next.Succeeded, all.Failed + next.Failed);
            if (isFull)
                return all;
        }

        throw new LoadFailedException("the flood has not filled the store");
    }

    private async Task CompactAsync(EtcdClient root, bool defragments)
    {
        var kv = new KV.KVClient(root.CreateCallInvoker());
        long revision = (await root.Maintenance.GetStatusAsync(_urls[0], Patient, cancellationToken)).Header.Revision;
        await kv.CompactAsync(new CompactionRequest { Revision = revision, Physical = true }, deadline: DateTime.UtcNow + Patient.Timeout, cancellationToken: cancellationToken);
        if (!defragments)
            return;

        foreach (string url in _urls)
            await root.Maintenance.DefragmentAsync(url, Patient, cancellationToken);

        foreach (EtcdAlarm alarm in await root.Maintenance.ListAlarmsAsync(Patient, cancellationToken))
            await root.Maintenance.DisarmAlarmAsync(alarm, Patient, cancellationToken);
    }

    private async Task<bool> AcceptsAllWritesAsync(EtcdClient root) => (await ProbeAsync(root)).All(put => put.IsCompletedSuccessfully);

    /// <summary>Returns a large put through each member, once all have ended.</summary>
    private async Task<Task[]> ProbeAsync(EtcdClient root)
    {
        PutRequest put = MemberClient.RandomPut("probe", 200_000);
        Task[] puts = [.. _urls.Select(url => new KV.KVClient(root.CreateCallInvoker(url)).PutAsync(put, cancellationToken: cancellationToken).ResponseAsync)];
        await Task.WhenAll(puts).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return puts;
    }

    private Task<bool> HaveEqualHashesAsync(EtcdClient root) => Polling.UntilAsync(
        async () =>
        {
            EtcdHashKv[] hashes = await Task.WhenAll(_urls.Select(async url => await root.Maintenance.GetHashKvAsync(url, 0, Patient, cancellationToken)));
            return hashes.DistinctBy(hash => (hash.Header.Revision, hash.Hash)).Count() == 1;
        },
        cancellationToken);

    private readonly record struct Flood((long From, long To) Period, long Succeeded, long Failed);
}
