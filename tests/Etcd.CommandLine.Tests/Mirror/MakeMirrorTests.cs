using Etcd.Client;
using Etcd.Ctl.Utility.Mirror;
using Etcd.TestKit.Members;

namespace Etcd.CommandLine.Tests.Mirror;

/// <summary>Goal: the destination gets what the source has, and nothing else. Method: two members in this process; a key that is written last says when all is there.</summary>
public sealed class MakeMirrorTests : IAsyncLifetime
{
    private const string Last = "src/~last";

    private InProcessMember _from = null!;
    private InProcessMember _to = null!;
    private EtcdClient _source = null!;
    private EtcdClient _destination = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        (_from, _to) = (await InProcessMember.StartAsync(), await InProcessMember.StartAsync());
        (_source, _destination) = (new EtcdClient(_from.Url), new EtcdClient(_to.Url));
    }

    public async ValueTask DisposeAsync()
    {
        await _source.DisposeAsync();
        await _destination.DisposeAsync();
        await _from.DisposeAsync();
        await _to.DisposeAsync();
    }

    [Fact]
    public async Task Without_a_limit_the_first_copy_still_fits_the_destination()
    {
        foreach (int[] part in Enumerable.Range(0, 200).Chunk(100))
            await _source.Kv.CommitAsync(new EtcdTxn().Then([.. part.Select(i => EtcdOp.Put($"src/{i}", "v"))]), cancellationToken: Cancellation);

        await using var mirror = new RunningCommand("make-mirror", "--endpoints", _from.Url, "--max-txn-ops=0", _to.Url);
        await _destination.Watch.GetThenWatchAsync("src/99", null, Cancellation).FirstAsync(batch => batch.Events.Count > 0, Cancellation)
            .AsTask().WaitAsync(Patience, Cancellation);
        Assert.Equal(200, (await ReadAsync()).Count());
    }

    [Fact]
    public async Task Keys_and_their_changes_are_copied_in_parts()
    {
        await _destination.Kv.PutAsync("dst/own", "stays", cancellationToken: Cancellation);
        foreach (int i in Enumerable.Range(0, 25))
            await _source.Kv.PutAsync($"src/{i:00}", $"{i}", cancellationToken: Cancellation);

        await _source.Kv.PutAsync("other", "no", cancellationToken: Cancellation);
        await RunAsync(operationsMax: 10, revision: 0, async () =>
        {
            // One revision with more changes than a transaction of the destination may have.
            await _source.Kv.DeleteAsync(EtcdRange.Between("src/10", "src/25"), cancellationToken: Cancellation);
            await _source.Kv.PutAsync("src/00", "changed", cancellationToken: Cancellation);
        });

        string[] expected = ["00 = changed", .. Enumerable.Range(1, 9).Select(i => $"{i:00} = {i}"), "own = stays", "~last = "];
        Assert.Equal(expected.Select(e => "dst/" + e), await ReadAsync());
    }

    [Fact]
    public async Task From_a_revision_on_only_changes_are_copied()
    {
        await _source.Kv.PutAsync("src/old", "1", cancellationToken: Cancellation);
        long revision = (await _source.Kv.PutAsync("src/new", "2", cancellationToken: Cancellation)).Revision;
        await RunAsync(operationsMax: 128, revision, () => Task.CompletedTask);

        Assert.Equal(["dst/new = 2", "dst/~last = "], await ReadAsync());
    }

    private async Task RunAsync(int operationsMax, long revision, Func<Task> change)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        var run = new MirrorRun(_source, _destination, "src/", "dst/", operationsMax);
        Task running = run.RunAsync(revision, ending.Token);
        await change();
        await _source.Kv.PutAsync(Last, "", cancellationToken: Cancellation);
        await foreach (EtcdWatchBatch batch in _destination.Watch.GetThenWatchAsync("dst/~last", null, Cancellation))
        {
            if (batch.Events.Count > 0)
                break;
        }

        await ending.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        Assert.True(run.Copied > 0);
    }

    private async Task<IEnumerable<string>> ReadAsync() =>
        (await _destination.Kv.GetRangeAsync(EtcdRange.All, cancellationToken: Cancellation)).Items.Select(item => item.ToString());
}
