using System.Collections.Concurrent;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io.Os;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Lifecycle.Bootstrap;

/// <summary>When --auto-bootstrap founds a cluster. Members call each other directly, and none ever has a quorum to join.</summary>
public sealed class FoundingTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public Task A_crash_at_any_question_only_delays_the_founding() => Task.WhenAll(Enumerable.Range(1, 8).Select(static async crashAt =>
    {
        await using var network = new Network();
        Node[] nodes = [network.Start("a", crashAt: crashAt), network.Start("b", crashAt: 9 - crashAt), network.Start("c")];
        ClusterBootstrap[] founded = await FoundedAsync(nodes);
        Assert.Single(founded.DistinctBy(static f => f.Self.ClusterId));
        Assert.All(founded, static f => Assert.Equal(2, f.Starts!.Announced().Count));
    }));

    [Fact]
    public async Task Founding_waits_for_unresponsive_members()
    {
        await using var network = new Network();
        Node[] nodes = [network.Start("a"), network.Start("b")];
        await WaitAsync(nodes);
        await FoundedAsync([.. nodes, network.Start("c")]);
    }

    [Fact]
    public async Task Member_with_data_prevents_founding_even_if_it_knows_no_peers()
    {
        await using var network = new Network();
        var c = ClusterBootstrap.New(Options("c", "abc"));
        network.Answers[Url("c")] = _ => new(IsEmpty: false, HasTakenPart: false) { Member = c.Self.Id, ClusterId = c.Self.ClusterId };
        await WaitAsync(network.Start("a"), network.Start("b"));
    }

    [Fact]
    public async Task An_unlisted_member_that_has_dialed_one_founder_stops_all_until_it_is_empty()
    {
        await using var network = new Network();
        Node a = network.Start("a");
        a.Status.OnDialed(new PeerAddress(new MemberId(4), [Url("d")]), cluster: 7);
        Node[] nodes = [a, network.Start("b"), network.Start("c")];
        await WaitAsync(nodes);

        Node later = network.Start("d");
        await FoundedAsync(nodes);
        await WaitAsync(later);
    }

    [Fact]
    public async Task Members_with_different_lists_do_not_found_two_clusters()
    {
        await using var network = new Network();
        Node longer = network.Start("c");
        await FoundedAsync([network.Start("a", "ab"), network.Start("b", "ab")]);
        await WaitAsync(longer);
    }

    [Fact]
    public async Task A_member_that_two_names_lead_to_does_not_count_twice()
    {
        await using var network = new Network();
        Node[] nodes = [network.Start("a"), network.Start("b")];
        network.Answers[Url("c")] = network.Answers[Url("b")];
        await WaitAsync(nodes);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_short_election_timeout_leaves_an_unlisted_member_time_to_dial()
    {
        using var folder = new TempFolder();
        ServerOptions options = Options("a", "a") with { DataDir = folder.File("a"), UnsafeNoFsync = true, ElectionMilliseconds = 100 };
        var dependencies = new LifecycleDependencies(options, OsFileSystem.Instance, Calls: null!, Reports: null!, TimeProvider.System, NullLogger.Instance);
        long began = dependencies.Clock.GetTimestamp();

        await new AutoBootstrap(dependencies, new ProcessStatus(dependencies)).RunAsync(static () => Task.CompletedTask, Cancel).WaitAsync(Patience, Cancel);

        // A slow machine only makes it longer.
        Assert.InRange(dependencies.Clock.GetElapsedTime(began), TimeSpan.FromSeconds(3), TimeSpan.MaxValue);
    }

    private static string Url(string name) => $"https://{name}:2380";

    private static ServerOptions Options(string name, string listed) => new()
    {
        Name = name,
        InitialAdvertisePeerUrls = [EtcdUrl.Parse(Url(name))],
        InitialCluster = string.Join(',', listed.Select(static n => $"{n}={Url($"{n}")}")),
    };

    private static Task<ClusterBootstrap[]> FoundedAsync(Node[] nodes) =>
        Task.WhenAll(nodes.Select(static n => n.Result)).WaitAsync(Patience, Cancel);

    /// <summary>Asserts that the nodes ask more often than founding would take.</summary>
    private static Task WaitAsync(params Node[] nodes) => Task.WhenAll(nodes.Select(static async node =>
    {
        int enough = node.Questions + 7;
        await UntilAsync(() => node.Questions >= enough || node.Result.IsCompleted, "more questions");
        Assert.False(node.Result.IsCompleted);
    }));

    /// <summary>Three seconds pass between readings, so that members have listened for long enough at once.</summary>
    private sealed class HurriedClock : TimeProvider
    {
        private long _now;

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Interlocked.Add(ref _now, 3);
    }

    private sealed class Network : IAsyncDisposable
    {
        private readonly TempFolder _folder = new();
        private readonly CancellationTokenSource _end = new();
        private readonly List<Task> _running = [];

        public ConcurrentDictionary<string, Func<FirstStartRequest, FirstStartResponse>> Answers { get; } = new();

        public Node Start(string name, string listed = "abc", int crashAt = 0)
        {
            var node = new Node(this, Options(name, listed), crashAt);
            node.Result = node.RunAsync(_folder.File(name), _end.Token);
            _running.Add(node.Result);
            return node;
        }

        public async ValueTask DisposeAsync()
        {
            await _end.CancelAsync();
            await Task.WhenAny(Task.WhenAll(_running));
            _end.Dispose();
            _folder.Dispose();
        }
    }

    private sealed class Node(Network network, ServerOptions options, int crashAt) : UnreachablePeers
    {
        private int _questions;

        public int Questions => Volatile.Read(ref _questions);

        public Task<ClusterBootstrap> Result { get; set; } = null!;

        public ProcessStatus Status { get; private set; } = null!;

        public async Task<ClusterBootstrap> RunAsync(string directory, CancellationToken end)
        {
            var dependencies = new LifecycleDependencies(
                options with { DataDir = directory, UnsafeNoFsync = true }, OsFileSystem.Instance, this, Reports: null!, new HurriedClock(), NullLogger.Instance);
            Status = new ProcessStatus(dependencies);
            try
            {
                ClusterBootstrap founded = await new AutoBootstrap(dependencies, Status).RunAsync(ListenAsync, end);
                Func<FirstStartRequest, FirstStartResponse> empty = network.Answers[Url(options.Name)];
                network.Answers[Url(options.Name)] = question => empty(question) with { IsEmpty = false };
                return founded with { Starts = dependencies.Starts };
            }
            catch (EndOfStreamException)
            {
                lock (network.Answers)
                    network.Answers.TryRemove(Url(options.Name), out _);

                return await RunAsync(directory, end);
            }
        }

        private Task ListenAsync()
        {
            network.Answers[Url(options.Name)] = Status.Answer!;
            return Task.CompletedTask;
        }

        public override Task<FirstStartResponse> AskFirstStartAsync(
            IReadOnlyList<string> urls, FirstStartRequest question, CancellationToken cancellation)
        {
            if (Interlocked.Increment(ref _questions) == crashAt)
                throw new EndOfStreamException("the crash");

            lock (network.Answers)
                return Task.FromResult(network.Answers.GetValueOrDefault(urls[0])?.Invoke(question) ?? throw new PeerCallException("silent"));
        }
    }
}
