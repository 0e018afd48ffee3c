using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Cluster;
using Etcd.Server.Commands;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Clusters;

/// <summary>
/// Whole members in this process that talk to each other over loopback, each with its data in a folder that goes with the cluster.
/// Clients' calls go to the services directly. Nothing here waits for a fixed time.
/// </summary>
internal sealed class InProcessCluster : IAsyncDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("etcd-cluster-");
    private readonly SortedDictionary<string, string> _peerUrls = new(StringComparer.Ordinal);

    /// <summary>Changes the settings of members that are started from now on.</summary>
    public Func<ServerOptions, ServerOptions> Configure { get; set; } = static options => options;

    /// <summary>Where members that are started from now on log.</summary>
    public ILogger Log { get; set; } = NullLogger.Instance;

    public string PeerScheme { get; init; } = "http";

    public SortedDictionary<string, RunningMember> Running { get; } = new(StringComparer.Ordinal);

    public RunningMember this[string name] => Running[name];

    private TimeProvider Clock { get; init; } = TimeProvider.System;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static async Task<InProcessCluster> StartAsync(int members, Func<ServerOptions, ServerOptions>? configure = null, TimeProvider? clock = null)
    {
        var cluster = new InProcessCluster { Clock = clock ?? TimeProvider.System };
        cluster.Configure = configure ?? cluster.Configure;
        string[] names = [.. Enumerable.Range(1, members).Select(i => $"m{i}")];
        foreach (string name in names)
            cluster.Name(name);

        // Members without data wait for each other.
        await Task.WhenAll(names.Select(name => cluster.StartAsync(name)));
        foreach (string name in names)
            await cluster[name].StartedAsync();

        // A member has started once it has applied its own attributes. The others apply them, and followers connect to each other, in their own time.
        await UntilAsync(() => cluster.Running.Values.All(static m => m.KnowsAndReachesAll), "members that know and reach each other");
        return cluster;
    }

    /// <summary>Gives a member that is to join a place; returns its peer URL.</summary>
    public string Name(string name) => _peerUrls[name] = $"{PeerScheme}://127.0.0.1:{FreePorts.Take()}";

    /// <summary>The members that --initial-cluster names from now on are without this one.</summary>
    public void Forget(string name) => _peerUrls.Remove(name);

    /// <summary>Starts a member, or one that was stopped, with the data that it has.</summary>
    public async Task<RunningMember> StartAsync(
        string name, InitialClusterState state = InitialClusterState.New, CancellationToken? cancellation = null)
    {
        var url = EtcdUrl.Parse(_peerUrls[name]);
        ServerOptions options = Configure(new ServerOptions
        {
            Name = name,
            DataDir = DataDir(name),
            ListenClientUrls = [EtcdUrl.Parse("http://127.0.0.1:0")],
            AdvertiseClientUrls = [EtcdUrl.Parse($"http://{name}:2379")],
            ListenPeerUrls = [url],
            InitialAdvertisePeerUrls = [url],
            InitialCluster = string.Join(',', _peerUrls.Select(p => p.Key + "=" + p.Value)),
            InitialClusterState = state,
            StrictReconfigCheck = false,
            UnsafeNoFsync = true,
        });
        var ports = new MemberPorts(options, NullLoggerFactory.Instance, Log) { IsEmbedded = true, Clock = Clock };
        var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation ?? Cancel);
        Task<int> process = Task.Run(() => ports.RunAsync(stop.Token), CancellationToken.None);
        await await Task.WhenAny(ports.Started, process);
        stop.Token.ThrowIfCancellationRequested();
        if (!ports.Started.IsCompleted)
            throw new InvalidOperationException($"{name} has exited with {await process}");

        var running = new RunningMember(name, await ports.Started, ports.Peers!, process, stop);
        lock (Running)
            Running[name] = running;

        return running;
    }

    /// <summary>Where a member has its data.</summary>
    public string DataDir(string name) => Path.Combine(_root.FullName, name);

    /// <summary>Ends a member without a word to the others.</summary>
    public async Task KillAsync(string name)
    {
        Running.Remove(name, out RunningMember? member);
        await member!.DisposeAsync();
    }

    /// <summary>Ends a member, and deletes its data.</summary>
    public async Task LoseAsync(string name)
    {
        await KillAsync(name);
        Directory.Delete(DataDir(name), recursive: true);
    }

    public async Task<RunningMember> WaitForLeaderAsync()
    {
        RunningMember? leader = null;
        await UntilAsync(() =>
        {
            leader = Running.Values.FirstOrDefault(m => m.Member.Leader == m.Member.MemberId);
            return leader is not null && Running.Values.All(m => m.Member.Leader == leader.Member.MemberId);
        }, "a leader that all know");
        return leader!;
    }

    public async Task<RunningMember> WaitForFollowerAsync()
    {
        RunningMember leader = await WaitForLeaderAsync();
        return Running.Values.First(m => m != leader && !m.Member.IsLearner);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RunningMember member in Running.Values)
            await member.DisposeAsync();

        _root.Delete(recursive: true);
    }
}

/// <summary>A member that runs, and what clients ask of it.</summary>
internal sealed record RunningMember(string Name, ServerMember Member, PeerPort Peers, Task Process, CancellationTokenSource Stop) : IAsyncDisposable
{
    public ClusterService Cluster => new(Member.Api);

    public AuthService Auth => new(
        Member.Api, new(cost: 4), new(Member.Api, new(cost: 4), NullLogger<SignIns>.Instance), NullLogger<AuthService>.Instance);

    public bool KnowsAndReachesAll => Member.Members.All(m => m.ClientUrls.Count > 0 && (m.Id == Member.MemberId || Member.Peers.ActiveFor(m.Id) is not null));

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Waits until the cluster knows it; if it cannot go on, says why.</summary>
    public async Task StartedAsync() =>
        await await Task.WhenAny(Member.Failed, Member.Started).WaitAsync(Patience, Cancel);

    /// <summary>Returns a token, or null if the password is wrong.</summary>
    public async Task<string?> SignInAsync(string user, string password)
    {
        string? token = null;
        await DoAsync($"a sign-in of {user}", async () =>
        {
            try
            {
                token = (await Auth.Authenticate(new() { Name = user, Password = password }, new TestCall(Cancel))).Token;
            }
            catch (EtcdErrorException e) when (e.Error == EtcdErrors.AuthFailed)
            {
            }
        });
        return token;
    }

    /// <summary>Puts, as often as it takes while leaders change.</summary>
    public Task PutAsync(string key, string value)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) };
        return DoAsync($"a put of {key}", () => Member.Api.Proposals.ProposeAsync(RaftCommand.Create(RaftCommandKind.Put, put.ToByteArray())));
    }

    /// <summary>The current value as a linearizable read gives it; null if there is no such key.</summary>
    public async Task<string?> GetAsync(string key)
    {
        await DoAsync($"a read of {key}", () => Member.LinearizeAsync(Cancel).AsTask());
        return GetHere(key);
    }

    /// <summary>The value as this member alone knows it.</summary>
    public string? GetHere(string key)
    {
        var result = new Server.Storage.RangeResult();
        Member.Store.Range(new Server.Storage.RangeQuery { Key = System.Text.Encoding.UTF8.GetBytes(key) }, result);
        return result.Kvs.Length == 0 ? null : Protocol.Mvccpb.KeyValue.Parser.ParseFrom(result.Kvs[0].Span).Value.ToStringUtf8();
    }

    public async Task<LeaseId> GrantAsync(long ttl)
    {
        LeaseId id = Member.Ids.NextLease();
        var grant = new LeaseGrantRequest { ID = id.Value, TTL = ttl };
        await DoAsync("a lease", async () =>
        {
            try
            {
                await Member.Api.Proposals.ProposeAsync(RaftCommand.Create(RaftCommandKind.LeaseGrant, grant.ToByteArray()));
            }
            catch (EtcdErrorException e) when (e.Error == EtcdErrors.LeaseExists)
            {
                // The answer of an earlier try was lost.
            }
        });
        return id;
    }

    // Members that get no processor for a while elect another leader, in any test.
    public Task DoAsync(string what, Func<Task> call) => UntilAsync(async () =>
    {
        try
        {
            await call();
            return true;
        }
        catch (EtcdErrorException)
        {
            return false;
        }
    }, $"{what} at {Name}");

    public async ValueTask DisposeAsync()
    {
        await Stop.CancelAsync();
        await Process;
        Stop.Dispose();
    }
}
