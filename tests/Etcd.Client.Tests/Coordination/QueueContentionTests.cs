using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Etcd.TestKit.Members;

namespace Etcd.Client.Tests.Coordination;

/// <summary>
/// Goal: competing callers of a queue need few attempts, keep its order, and need no more of a member than a lone caller does.
/// Method: a rival acts between a caller's read and its commit.
/// </summary>
public sealed class QueueContentionTests
{
    private readonly Queue<Func<Task>> _rivals = new();
    private int _commits;
    private bool _losesResponse;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_reader_and_a_writer_that_have_lost_before_succeed_behind_their_rivals()
    {
        await using InProcessMember member = await InProcessMember.StartAsync();
        await using var client = new EtcdClient(member.Url);
        var rival = new EtcdPriorityQueue(client, "q");
        var queue = new EtcdPriorityQueue(Contested(client), "q");

        _rivals.Enqueue(() => AddAsync(rival, "a"));
        _rivals.Enqueue(() => AddAsync(rival, "b", "c"));
        await AddAsync(queue, "d");
        await AddAsync(rival, "e");
        _rivals.Enqueue(() => ExpectAsync(rival, "a"));
        _rivals.Enqueue(() => ExpectAsync(rival, "b", "c"));
        await ExpectAsync(queue, "d");

        Assert.Equal(4, _commits);
        await ExpectAsync(rival, "e", null);
    }

    [Fact]
    public async Task A_writer_does_not_reuse_a_free_number_before_other_items()
    {
        await using InProcessMember member = await InProcessMember.StartAsync();
        await using var client = new EtcdClient(member.Url);
        var rival = new EtcdPriorityQueue(client, "q");

        _rivals.Enqueue(() => AddAsync(rival, "a"));
        _rivals.Enqueue(async () =>
        {
            await AddAsync(rival, "b", "c", "d");
            await ExpectAsync(rival, "a", "b", "c");
        });
        await AddAsync(new EtcdPriorityQueue(Contested(client), "q"), "e");

        await ExpectAsync(rival, "d", "e", null);
    }

    [Theory]
    [InlineData("operations")]
    [InlineData("request")]
    [InlineData("send")]
    [InlineData("receive")]
    public async Task Competing_callers_work_within_a_limit_that_fits_one_item(string limit)
    {
        await using InProcessMember member = await InProcessMember.StartAsync(configure: options => limit switch
        {
            "operations" => options with { MaxTxnOps = 2 },
            "request" => options with { MaxRequestBytes = 4000 },
            _ => options,
        });
        await using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [member.Url],
            MaxSendMessageSize = limit == "send" ? 4000 : null,
            MaxReceiveMessageSize = limit == "receive" ? 2000 : null,
        });
        string name = new('q', 1000);
        var rival = new EtcdPriorityQueue(client, name);
        var queue = new EtcdPriorityQueue(Contested(client), name);

        _rivals.Enqueue(() => AddAsync(rival, "a"));
        await AddAsync(queue, "b", "c", "d", "e");
        _rivals.Enqueue(() => ExpectAsync(rival, "a"));
        await ExpectAsync(queue, "b", "c", "d", "e", null);
    }

    [Fact]
    public async Task A_reader_that_may_delete_only_one_priority_takes_its_items()
    {
        await using InProcessMember member = await InProcessMember.StartAsync();
        await using var client = new EtcdClient(member.Url);
        var producer = new EtcdPriorityQueue(client, "q");
        await AddAsync(producer, "a", "b");
        await producer.EnqueueAsync("forbidden", 2, Token);
        foreach (string user in new[] { "root", "app" })
        {
            await client.Auth.AddUserAsync(user, "secret", cancellationToken: Token);
            await client.Auth.AddRoleAsync(user, cancellationToken: Token);
            await client.Auth.GrantRoleAsync(user, user, cancellationToken: Token);
        }

        await client.Auth.GrantPermissionAsync("app", EtcdPermissionType.Read, EtcdRange.Prefix("q/"), cancellationToken: Token);
        await client.Auth.GrantPermissionAsync("app", EtcdPermissionType.Write, EtcdRange.Prefix("q/00001/"), cancellationToken: Token);
        await client.Auth.EnableAsync(cancellationToken: Token);
        await using var app = new EtcdClient(new EtcdClientOptions { Endpoints = [member.Url], Username = "app", Password = "secret" });
        var queue = new EtcdPriorityQueue(Contested(app), "q");

        _rivals.Enqueue(() => ExpectAsync(new EtcdPriorityQueue(app, "q"), "a"));
        await ExpectAsync(queue, "b");
        await Assert.ThrowsAsync<EtcdAuthException>(async () => await queue.TryDequeueAsync(Token));
    }

    [Fact]
    public async Task A_write_with_an_unknown_outcome_is_not_repeated()
    {
        await using InProcessMember member = await InProcessMember.StartAsync();
        await using var client = new EtcdClient(member.Url);
        var rival = new EtcdPriorityQueue(client, "q");

        _rivals.Enqueue(() => AddAsync(rival, "a"));
        _rivals.Enqueue(() => Task.FromResult(_losesResponse = true));
        await Assert.ThrowsAsync<EtcdException>(() => AddAsync(new EtcdPriorityQueue(Contested(client), "q"), "b"));

        await ExpectAsync(rival, "a", "b", null);
    }

    [Fact]
    public async Task A_reader_that_competed_for_small_items_does_not_fetch_many_large_ones()
    {
        await using InProcessMember member = await InProcessMember.StartAsync();
        await using var client = new EtcdClient(member.Url);
        var rival = new EtcdPriorityQueue(client, "q");
        int mostFetched = 0;
        IEtcdClient counted = KvInterceptor.Create(
            Contested(client), (name, _, go) => name == nameof(IEtcdKv.GetRangeAsync) ? InterceptingProxy.Answer(CountAsync(go)) : go());
        var queue = new EtcdPriorityQueue(counted, "q");
        await AddAsync(rival, "a", "b", "c", "d", "e");
        _rivals.Enqueue(() => ExpectAsync(rival, "a"));
        _rivals.Enqueue(() => ExpectAsync(rival, "b", "c", "d", "e"));
        await ExpectAsync(queue, [null]);

        string large = new('x', 100_000);
        await AddAsync(rival, [.. Enumerable.Repeat(large, 10)]);
        await ExpectAsync(queue, large);

        Assert.Equal(4, mostFetched);

        async ValueTask<EtcdRangeResult> CountAsync(Func<object?> read)
        {
            EtcdRangeResult result = await (ValueTask<EtcdRangeResult>)read()!;
            mostFetched = Math.Max(mostFetched, result.Items.Count);
            return result;
        }
    }

    [Fact]
    public async Task After_a_failed_chain_a_writer_starts_with_one_transaction()
    {
        await using InProcessMember member = await InProcessMember.StartAsync();
        await using var client = new EtcdClient(member.Url);
        var rival = new EtcdPriorityQueue(client, "q");
        var queue = new EtcdPriorityQueue(Contested(client), "q");
        _rivals.Enqueue(() => AddAsync(rival, "a"));
        _rivals.Enqueue(() => Task.FromResult(_losesResponse = true));
        await Assert.ThrowsAsync<EtcdException>(() => AddAsync(queue, "b"));
        (_losesResponse, _commits) = (false, 0);

        _rivals.Enqueue(() => AddAsync(rival, "c"));
        await AddAsync(queue, "d");

        Assert.Equal(2, _commits);
        await ExpectAsync(rival, "a", "b", "c", "d", null);
    }

    private static async Task AddAsync(EtcdPriorityQueue queue, params string[] items)
    {
        foreach (string item in items)
            await queue.EnqueueAsync(item, 1, Token);
    }

    private static async Task ExpectAsync(EtcdPriorityQueue queue, params string?[] items)
    {
        foreach (string? item in items)
            Assert.Equal(item, (await queue.TryDequeueAsync(Token))?.Value.ToString());
    }

    private IEtcdClient Contested(IEtcdClient client) =>
        KvInterceptor.Create(client, (name, _, go) => name == nameof(IEtcdKv.CommitAsync) ? InterceptingProxy.Answer(CommitAsync(go)) : go());

    private async ValueTask<EtcdTxnResult> CommitAsync(Func<object?> commit)
    {
        _commits++;
        if (_rivals.TryDequeue(out Func<Task>? rival))
            await rival();

        EtcdTxnResult result = await (ValueTask<EtcdTxnResult>)commit()!;
        return _losesResponse ? throw EtcdModelFactory.Error(Protocol.Errors.EtcdErrorId.NoSpace, outcomeUnknown: true) : result;
    }
}
