using Etcd.Client.Tests.Suites;
using Etcd.TestKit;

namespace Etcd.Client.Tests.Mirroring;

/// <summary>
/// Goal: a copy does not become older than it was. Method: a destination whose answers are lost when the test says so. What else a mirror does is in
/// <see cref="CacheAndMirrorSuite"/>.
/// </summary>
public sealed class MirrorTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    /// <summary>The answer is lost, the repetition succeeds, and the first attempt is carried out when the copy is newer already.</summary>
    /// <param name="before">The value before the change whose answer is lost; null for no key.</param>
    /// <param name="lost">The value that it sets; null if it deletes the key.</param>
    /// <param name="later">The value that the next change sets.</param>
    [Theory]
    [InlineData("1", "2", "3")]
    [InlineData("1", null, "3")]
    [InlineData(null, "2", null)]
    public async Task An_attempt_that_lands_late_does_not_make_a_copy_old_again(string? before, string? lost, string? later)
    {
        string from = Prefix + "from/";
        string to = Prefix + "to/";
        EtcdClient client = NewClient();
        bool loses = false;
        EtcdTxn? late = null;
        IEtcdClient destination = KvInterceptor.Create(NewClient(), (name, arguments, go) =>
        {
            if (name != nameof(IEtcdKv.CommitAsync) || !Volatile.Read(ref loses) || late is not null)
                return go();

            late = (EtcdTxn)arguments[0]!;
            var unknown = new Failure { Message = "lost", Code = Grpc.Core.StatusCode.Unavailable, OutcomeUnknown = true };
            return InterceptingProxy.Answer(ValueTask.FromException<EtcdTxnResult>(new EtcdException(unknown)));
        });
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var mirror = new EtcdMirror(client, destination, new EtcdMirrorOptions { Prefix = from, DestinationPrefix = (EtcdKey)to });
        Task running = mirror.RunAsync(ending.Token);
        await MirrorAsync("other", "");
        if (before is not null)
            await MirrorAsync("k", before);

        Volatile.Write(ref loses, true);
        await MirrorAsync("k", lost);
        await MirrorAsync("k", later);
        await client.Kv.CommitAsync(late!, cancellationToken: Token);

        Assert.Equal(later, (await client.Kv.GetAsync(to + "k", cancellationToken: Token))?.Value.ToString());
        await ending.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        async Task MirrorAsync(string name, string? value)
        {
            long revision = value is null
                ? (await client.Kv.DeleteAsync(EtcdRange.Single(from + name), cancellationToken: Token)).Revision
                : (await client.Kv.PutAsync(from + name, value, cancellationToken: Token)).Revision;
            await UntilAsync(() => running.IsCompleted || mirror.Revision >= revision);
        }
    }

    /// <summary>The key is deleted between the runs: the second one has nothing to write that the first attempt could meet.</summary>
    [Fact]
    public async Task An_attempt_of_a_run_that_was_ended_changes_nothing_in_the_next_one()
    {
        string from = Prefix + "from/";
        string to = Prefix + "to/";
        EtcdClient client = NewClient();
        EtcdTxn? late = null;
        using var first = CancellationTokenSource.CreateLinkedTokenSource(Token);
        IEtcdClient destination = KvInterceptor.Create(NewClient(), (name, arguments, go) =>
        {
            if (name != nameof(IEtcdKv.CommitAsync) || late is not null)
                return go();

            late = (EtcdTxn)arguments[0]!;
            first.Cancel();
            return InterceptingProxy.Answer(ValueTask.FromCanceled<EtcdTxnResult>(first.Token));
        });
        var options = new EtcdMirrorOptions { Prefix = from, DestinationPrefix = (EtcdKey)to };
        await client.Kv.PutAsync(from + "k", "1", cancellationToken: Token);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => new EtcdMirror(client, destination, options).RunAsync(first.Token));

        long deleted = (await client.Kv.DeleteAsync(EtcdRange.Single(from + "k"), cancellationToken: Token)).Revision;
        // As in a process that begins after the first one has died.
        var mirror = new EtcdMirror(client, destination, options);
        using var second = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task running = mirror.RunAsync(second.Token);
        await UntilAsync(() => running.IsCompleted || mirror.Revision >= deleted);
        await client.Kv.CommitAsync(late!, cancellationToken: Token);

        Assert.Null(await client.Kv.GetAsync(to + "k", cancellationToken: Token));
        await second.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }
}
