using Etcd.Client;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.ClusterKit;

/// <summary>Three members with the chart's kind of command line, and an operator who copies and restores their volumes.</summary>
internal sealed class Deployment : IAsyncDisposable
{
    public static readonly int[] All = [0, 1, 2];

    private readonly TempFolder _folder = new();
    private readonly HttpClient _http = new();
    private readonly Dictionary<int, CapturedProcess> _running = [];
    private readonly (int Client, int Peer, int Metrics)[] _ports = [.. All.Select(static _ => (FreePorts.Take(), FreePorts.Take(), FreePorts.Take()))];

    public IReadOnlyList<string> Flags { get; set; } = ["--auto-bootstrap"];

    /// <summary>A program that starts the server, with its arguments.</summary>
    public IReadOnlyList<string> Launcher { get; set; } = [];

    /// <summary>Each member's server, from its next start on.</summary>
    public ServerProgram[] Programs { get; } = [.. All.Select(static _ => ServerProgram.Ours)];

    public Dictionary<string, string> Variables { get; } = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public CapturedProcess this[int member] => _running[member];

    public static void Copy(string from, string to)
    {
        if (Directory.Exists(to))
            Directory.Delete(to, recursive: true);

        Directory.CreateDirectory(to);
        foreach (string directory in Directory.GetDirectories(from))
            Copy(directory, Path.Combine(to, Path.GetFileName(directory)));

        foreach (string file in Directory.GetFiles(from))
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
    }

    public string Volume(int member) => _folder.File($"m{member}");

    public string PeerUrl(int member) => $"https://127.0.0.1:{_ports[member].Peer}";

    public string ClientUrl(int member) => $"http://127.0.0.1:{_ports[member].Client}";

    /// <summary>Gives a member a new peer port.</summary>
    public void Move(int member) => _ports[member].Peer = FreePorts.Take();

    public void SaveVolumes(params int[] members) => Array.ForEach(members, i => Copy(Volume(i), Volume(i) + ".saved"));

    public void RestoreVolumes(params int[] members) => Array.ForEach(members, i => Copy(Volume(i) + ".saved", Volume(i)));

    public void DeleteVolumes(params int[] members) => Array.ForEach(members, i => Directory.Delete(Volume(i), recursive: true));

    /// <summary>Starts a member. Later flags override the usual ones.</summary>
    public CapturedProcess Launch(int i, params string[] flags)
    {
        string[] command = [.. Launcher, Programs[i].Executable, .. FlagsOf(i), .. flags];
        return _running[i] = CapturedProcess.Start(command[0], command[1..], Variables);
    }

    /// <summary>Starts the <c>recover</c> command. The caller disposes it.</summary>
    public CapturedProcess LaunchRecover(params string[] flags)
    {
        string[] command = [.. Launcher, ServerProgram.Ours.Executable, "recover", .. flags, "--", .. FlagsOf(0)];
        return CapturedProcess.Start(command[0], command[1..]);
    }

    public async Task<CommandResult> RecoverAsync(params string[] flags)
    {
        await using CapturedProcess command = LaunchRecover(flags);
        return await command.WaitForExitAsync(Cancel);
    }

    /// <summary>Replaces a stopped member's volume with a snapshot, for a cluster of the first <paramref name="size"/> members.</summary>
    public async Task RestoreSnapshotAsync(int member, string snapshot, int size = 3)
    {
        if (Directory.Exists(Volume(member)))
            DeleteVolumes(member);

        CommandResult result = await CtlProgram.Own.RunUtlAsync(
            [
                "snapshot", "restore", snapshot, $"--data-dir={Volume(member)}", $"--name=m{member}", ListOf(size),
                $"--initial-advertise-peer-urls={PeerUrl(member)}",
            ],
            Cancel);
        Assert.True(result.ExitCode == 0, result.ToString());
    }

    public async Task<string> SaveSnapshotAsync(int member)
    {
        string snapshot = _folder.File("snapshot.db");
        CommandResult result = await CtlProgram.Own.RunAsync([$"--endpoints={ClientUrl(member)}", "snapshot", "save", snapshot], "", Cancel);
        Assert.True(result.ExitCode == 0, result.ToString());
        return snapshot;
    }

    /// <summary>The flag that lists the first members.</summary>
    public string ListOf(int size) => $"--initial-cluster={string.Join(',', All[..size].Select(m => $"m{m}={PeerUrl(m)}"))}";

    public EtcdClient Connect(int member, string? rootPassword = null) =>
        new(new EtcdClientOptions { Endpoints = { ClientUrl(member) }, Username = rootPassword is null ? null : "root", Password = rootPassword });

    public Task StartAsync(params int[] members)
    {
        Array.ForEach(members, i => Launch(i));
        return UntilReadyAsync(members);
    }

    public Task UntilReadyAsync(params int[] members) => Task.WhenAll(members.Select(async i =>
    {
        await this[i].WaitForLineAsync("serving client traffic", Cancel);
        await this[i].WaitUntilAsync("readiness", async () => await PageAsync(i, "readyz") is not null, Cancel);
    }));

    /// <summary>Waits for a condition. Fails with the log of one of the running members.</summary>
    public Task WaitUntilAsync(string what, Func<ValueTask<bool>> holds) => _running.Values.First().WaitUntilAsync(what, holds, Cancel);

    /// <summary>Makes a member the leader.</summary>
    public async Task LeadAsync(int member, string rootPassword)
    {
        await using var root = new EtcdClient($"Endpoints={string.Join(',', All.Select(ClientUrl))};Username=root;Password={rootPassword}");
        await this[member].WaitUntilAsync("its leadership", async () =>
        {
            EtcdMemberStatus status = await root.Maintenance.GetStatusAsync(ClientUrl(member), null, Cancel);
            if (status.Leader == status.Header.MemberId)
                return true;

            // It fails if a busy machine causes an election meanwhile.
            await Record.ExceptionAsync(async () => await root.Maintenance.MoveLeaderAsync(status.Header.MemberId, null, Cancel));
            return false;
        }, Cancel);
    }

    /// <summary>Stops members cleanly, all at once.</summary>
    public async Task StopAsync(params int[] members)
    {
        Array.ForEach(members, i => this[i].Send(Signal.Terminate));
        await Task.WhenAll(members.Select(i => this[i].WaitForExitAsync(Cancel)));
        await KillAsync(members);
    }

    /// <summary>Kills members at once.</summary>
    public Task KillAsync(params int[] members) => Task.WhenAll(members.Select(async i =>
    {
        _running.Remove(i, out CapturedProcess? process);
        await process!.DisposeAsync();
    }));

    /// <summary>A page of the metrics port; null unless its status is OK.</summary>
    public async Task<string?> PageAsync(int member, string path)
    {
        try
        {
            return await _http.GetStringAsync(new Uri($"http://127.0.0.1:{_ports[member].Metrics}/{path}"), Cancel);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    public async Task PutAsync(int member, string prefix, int count)
    {
        for (int i = 0; i < count; i++)
        {
            var put = new PutRequest { Key = ByteString.CopyFromUtf8($"{prefix}/{i}") };
            await CallAsync(member, (channel, call) => new KV.KVClient(channel).PutAsync(put, call));
        }
    }

    /// <summary>Counts keys with a linearizable read.</summary>
    public async Task<long> CountAsync(int member, string prefix)
    {
        var range = new RangeRequest { Key = ByteString.CopyFromUtf8(prefix + "/"), RangeEnd = ByteString.CopyFromUtf8(prefix + "0"), CountOnly = true };
        return (await CallAsync(member, (channel, call) => new KV.KVClient(channel).RangeAsync(range, call))).Count;
    }

    public Task<MemberListResponse> MembersAsync(int member) =>
        CallAsync(member, static (channel, call) => new Cluster.ClusterClient(channel).MemberListAsync(new() { Linearizable = true }, call));

    public Task<StatusResponse> StatusAsync(int member) =>
        CallAsync(member, static (channel, call) => new Maintenance.MaintenanceClient(channel).StatusAsync(new(), call));

    /// <summary>Repeats a call while the member is unavailable, or has joined and awaits its promotion.</summary>
    public async Task<T> CallAsync<T>(int member, Func<ChannelBase, CallOptions, AsyncUnaryCall<T>> call)
    {
        T response = default!;
        await this[member].WaitUntilAsync("a response", async () =>
        {
            using var channel = GrpcChannel.ForAddress(ClientUrl(member));
            try
            {
                response = await call(channel, new CallOptions(cancellationToken: Cancel));
                return true;
            }
            catch (RpcException e) when (e.IsUnavailable() || e.Status.Detail == "etcdserver: rpc not supported for learner")
            {
                return false;
            }
        }, Cancel);
        return response;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync([.. _running.Keys]);
        _http.Dispose();
        _folder.Dispose();
    }

    private string[] FlagsOf(int i) =>
    [
        $"--name=m{i}", $"--data-dir={Volume(i)}", "--unsafe-no-fsync", "--join-secret=hush-hush-hush-hush",
        "--heartbeat-interval=50", "--election-timeout=500", "--strict-reconfig-check=false", "--bcrypt-cost=4",
        ListOf(All.Length),
        $"--listen-peer-urls={PeerUrl(i)}", $"--initial-advertise-peer-urls={PeerUrl(i)}",
        $"--listen-client-urls={ClientUrl(i)}", $"--advertise-client-urls={ClientUrl(i)}",
        $"--listen-metrics-urls=http://127.0.0.1:{_ports[i].Metrics}", .. Flags,
    ];
}
