using System.Globalization;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Configuration.Tests.Suites;
using Etcd.TestKit;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;

namespace Etcd.Cluster.Tests.Sdk;

/// <summary>
/// Goal: whatever happens to connections and members, settings are never a mixture of two revisions, never older than before and never gone.
/// Method: a writer gives ten keys one number in each transaction, a greater one each time. Two configurations follow them through proxies that
/// make fault after fault, one with all keys in one range and one with two ranges; leaders are killed. Each is looked at in all the ways
/// that applications have. ETCD_PROOF=full makes it longer.
/// </summary>
[Collection(ClusterQueues.Main)]
[Trait("Category", "Random")]
public sealed class ConfigurationProofTests : ConfigurationSuite
{
    private const int ChangesPerFault = 20;

    // A provider receives changes only while it is connected. Without a bound, its backlog would grow with the machine's speed.
    private const int MaxBacklog = 10_000;

    private static readonly string[] Keys = [.. from half in (string[])["a", "b"] from i in Enumerable.Range(0, 5) select $"{half}/{i}"];
    private static readonly int Faults = ProofSize.Of(6, 180);
    private static readonly int Kills = ProofSize.Of(2, 20);

    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(ProofSize.Of(3, 30));

    private string _url = "";
    private long _written;

    protected override string Url => _url;

    [Fact]
    public async Task Settings_stay_consistent_and_monotonic_under_connection_faults_and_leader_kills()
    {
        await using var cluster = ServerCluster.Create(
            ServerProgram.Tested, MemberAddresses.OnLoopback(3), "--unsafe-no-fsync", "--heartbeat-interval=50", "--election-timeout=500");
        await cluster.StartAsync(Token);
        _url = string.Join(',', cluster.Members.Select(member => member.Addresses.ClientUrl));
        FaultProxy[] proxies = [.. cluster.Members.Select(member => Keep(FaultProxy.Start(member.Addresses.ClientUrl)))];
        var trouble = new ConnectionFaultInjector(proxies, Seeded.First);
        await WriteAsync(1, Token);
        Followed[] all =
        [
            Keep(new Followed("one range", FollowThrough(proxies, source => source.AddPrefix(Prefix)))),
            Keep(new Followed("two ranges", FollowThrough(
                proxies, source => source.AddPrefix(Prefix + "a/", section: "a").AddPrefix(Prefix + "b/", section: "b")))),
        ];
        using var longest = CancellationTokenSource.CreateLinkedTokenSource(Token);
        longest.CancelAfter(Longest);
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(longest.Token);

        Task writing = WriteOnAsync(all, enough.Token, longest.Token);
        Task killing = KillAsync(cluster, trouble, longest.Token);
        for (int fault = 0; fault < Faults; fault++)
        {
            int[] due = [.. all.Select(followed => followed.Told.Changes + ChangesPerFault)];
            trouble.Next();
            await Waiting.UntilAsync(() => all.Index().All(each => each.Item.Told.Changes >= due[each.Index]), details: State).WaitAsync(longest.Token);
        }

        await killing;
        await enough.CancelAsync();
        await writing;
        trouble.Calm();
        string last = Text(_written);
        await Waiting.UntilAsync(() => all.All(followed => followed.Root["a:0"] == last && followed.Options.CurrentValue.A[0] == last), details: State);

        TestContext.Current.SendDiagnosticMessage(
            $"{_written} revisions, {trouble.Made.Count} faults, {Kills} leaders killed, {proxies.Sum(proxy => proxy.Accepted)} connections, seed {Seeded.First}\n{string.Join('\n', (object[])all)}");
        Assert.All(all, followed =>
        {
            Assert.Empty(followed.Problems);
            Assert.All(followed.Observers, observer => Assert.True(observer.Changes > 0, $"{observer.Name} saw nothing"));
            Assert.Equal(Keys.Select(_ => last), Read(followed.Root));
            Assert.Equal((EtcdConfigurationOrigin.Etcd, Keys.Length), (ProviderOf(followed.Root).Status.Origin, ProviderOf(followed.Root).Status.Count));
        });

        string State() => $"{string.Join(' ', trouble.Made)}, seed {Seeded.First}\n{string.Join('\n', (object[])all)}";
    }

    private static string Text(long number) => number.ToString("D8", CultureInfo.InvariantCulture);

    private static string?[] Read(IConfiguration configuration) => [.. Keys.Select(key => configuration[key.Replace('/', ':')])];

    private IConfigurationRoot FollowThrough(FaultProxy[] proxies, Action<EtcdConfigurationSource> select) => Build(source =>
    {
        var options = EtcdClientOptions.Parse(string.Join(',', proxies.Select(proxy => proxy.Url)));
        options.KeepAliveInterval = TimeSpan.FromSeconds(1);
        options.KeepAliveTimeout = TimeSpan.FromSeconds(1);
        options.Retry.MaxDelay = TimeSpan.FromMilliseconds(100);
        source.ConnectionString = null;
        source.ClientOptions = options;
        source.ReloadOnChange = true;
        source.StaleAfter = TimeSpan.FromSeconds(5);
        source.OnWatchException = _ => TimeSpan.FromMilliseconds(20);
        select(source);
    });

    private async Task WriteOnAsync(Followed[] all, CancellationToken enough, CancellationToken cancellation)
    {
        while (!enough.IsCancellationRequested)
        {
            await Waiting.UntilAsync(() => all.All(followed => _written - followed.Number < MaxBacklog));
            await WriteAsync(_written + 1, cancellation);
        }
    }

    // A transaction without an answer may be carried out late: the condition keeps it from undoing the next one.
    private async Task WriteAsync(long number, CancellationToken cancellation)
    {
        string text = Text(number);
        EtcdTxn write = new EtcdTxn().Then([.. Keys.Select(key => (EtcdOp)EtcdOp.Put(Prefix + key, text))]);
        if (number > 1)
            write = write.If(EtcdCompare.Value(Prefix + Keys[0]).LessThan(text));

        bool done = false;
        while (!done)
        {
            try
            {
                await Client.Kv.CommitAsync(write, cancellationToken: cancellation);
                done = true;
            }
            catch (EtcdException e) when (e.IsTransient)
            {
                cancellation.ThrowIfCancellationRequested();
            }
        }

        Volatile.Write(ref _written, number);
    }

    private static async Task KillAsync(ServerCluster cluster, ConnectionFaultInjector trouble, CancellationToken cancellation)
    {
        for (int kill = 1; kill <= Kills; kill++)
        {
            int due = Math.Max(1, Faults * kill / (Kills + 1));
            await cluster.WaitUntilAsync($"{due} faults", () => Task.FromResult(trouble.Made.Count >= due), cancellation);
            ClusterMember leader = await cluster.WaitForLeaderAsync(cancellation);
            await leader.KillAsync(cancellation);
            await cluster.WaitForLeaderAsync(cancellation);
            await leader.StartAsync(cancellation);
        }
    }

    /// <summary>The settings as options. Binding adds to a list that is there, so these are null until they are bound.</summary>
    private sealed class Numbers
    {
        public string[] A { get; set; } = null!;

        public string[] B { get; set; } = null!;
    }

    /// <summary>One who looks: what it sees is one number ten times, and never a smaller one than before.</summary>
    private sealed class Observer(string name, Action<string> complain)
    {
        private readonly Lock _gate = new();
        private string _last = "";
        private int _changes;

        public string Name => name;

        public int Changes => Volatile.Read(ref _changes);

        public void See(string?[] values)
        {
            lock (_gate)
            {
                if (values.Length != Keys.Length || values[0] is not { Length: > 0 } first || values.Any(value => value != first))
                {
                    complain($"{name} saw {string.Join(' ', values.Select(value => value ?? "nothing"))}");
                    return;
                }

                int order = string.CompareOrdinal(first, _last);
                if (order < 0)
                {
                    complain($"{name} saw {first} after {_last}");
                }
                else if (order > 0)
                {
                    _last = first;
                    _changes++;
                }
            }
        }

        public override string ToString() => $"{name} {Changes}, last {_last}";
    }

    /// <summary>A configuration with all who look at it.</summary>
    private sealed class Followed : IAsyncDisposable
    {
        private readonly string _name;
        private readonly List<string> _problems = [];
        private readonly ServiceProvider _services;
        private readonly IDisposable[] _listening;
        private readonly CancellationTokenSource _ending = new();
        private readonly Task _looking;

        public Followed(string name, IConfigurationRoot root)
        {
            _name = name;
            Root = root;
            _services = new ServiceCollection().Configure<Numbers>(root).BuildServiceProvider();
            Options = _services.GetRequiredService<IOptionsMonitor<Numbers>>();
            Told = NewObserver("a listener");
            Observer bound = NewObserver("a listener for options");
            Observer current = NewObserver("a reader of options");
            Observer reader = NewObserver("a reader of one revision");
            Observers = [Told, bound, current, reader];
            current.See(Of(Options.CurrentValue));
            _listening =
            [
                ChangeToken.OnChange(root.GetReloadToken, () => Told.See(Read(root))),
                Options.OnChange(numbers => bound.See(Of(numbers)))!,
            ];
            _looking = Task.WhenAll(
                LookAsync(() => current.See(Of(Options.CurrentValue))), LookAsync(() => reader.See(root.ReadAtOneRevision(Read))));
        }

        public IConfigurationRoot Root { get; }

        public long Number => Root.GetValue<long>("a:0");

        public IOptionsMonitor<Numbers> Options { get; }

        public Observer Told { get; }

        public Observer[] Observers { get; }

        public IReadOnlyList<string> Problems
        {
            get
            {
                lock (_problems)
                    return [.. _problems];
            }
        }

        public override string ToString() => $"{_name}: {string.Join(", ", (object[])Observers)}; {string.Join(", ", Problems)}";

        public async ValueTask DisposeAsync()
        {
            await _ending.CancelAsync();
            await _looking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (IDisposable listening in _listening)
                listening.Dispose();

            await _services.DisposeAsync();
            _ending.Dispose();
        }

        private static string?[] Of(Numbers numbers) => [.. numbers.A ?? [], .. numbers.B ?? []];

        private Observer NewObserver(string name) => new(name, problem =>
        {
            lock (_problems)
                _problems.Add(problem);
        });

        // As often as a busy application, but for the two cores that all of this shares.
        private async Task LookAsync(Action look)
        {
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(1));
            while (await timer.WaitForNextTickAsync(_ending.Token))
                look();
        }
    }
}
