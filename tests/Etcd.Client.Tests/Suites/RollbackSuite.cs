using Etcd.Protocol.Errors;
using Etcd.TestKit;
using Etcd.TestKit.Network;

namespace Etcd.Client.Tests.Suites;

/// <summary>Goal: after a rollback to a revision, the keys are what they were, and whatever is not says so.</summary>
public abstract class RollbackSuite : ClientSuite
{
    [Fact]
    public async Task Keys_are_again_as_they_were_and_a_rollback_can_be_undone()
    {
        EtcdClient client = NewClient();
        await client.Kv.PutAsync(Prefix + "changed", "old", cancellationToken: Token);
        await client.Kv.PutAsync(Prefix + "deleted", new byte[] { 0, 255 }, cancellationToken: Token);
        await client.Kv.PutAsync(Prefix + "same", "same", cancellationToken: Token);
        long then = (await client.Kv.PutAsync(Prefix + "back", "a", cancellationToken: Token)).Revision;
        await client.Kv.PutAsync(Prefix + "changed", "new", cancellationToken: Token);
        await client.Kv.PutAsync(Prefix + "back", "b", cancellationToken: Token);
        await client.Kv.PutAsync(Prefix + "back", "a", cancellationToken: Token);
        await client.Kv.DeleteAsync(Prefix + "deleted", Token);
        await client.Kv.PutAsync(Prefix + "added", "new", cancellationToken: Token);
        string[] before = await ContentAsync(client, 0);

        List<EtcdRollbackChange> plan = await client.PlanRollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(then), cancellationToken: Token)
            .ToListAsync(Token);
        Assert.Equal(
            [("added", EtcdRollbackAction.Delete), ("changed", EtcdRollbackAction.Restore), ("deleted", EtcdRollbackAction.Restore)],
            plan.Select(change => (Name(change.Key), change.Action)));
        Assert.Equal(("new", "old"), (plan[1].Now!.Value.ToString(), plan[1].Then!.Value.ToString()));
        Assert.Equal(before, await ContentAsync(client, 0));

        EtcdRollbackResult result = await client.RollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(then), cancellationToken: Token);
        Assert.Equal(await ContentAsync(client, then), await ContentAsync(client, 0));
        Assert.Equal(["changed", "deleted"], result.Restored.Select(Name));
        Assert.Equal(["added"], result.Deleted.Select(Name));
        Assert.Empty(result.Kept);
        Assert.Empty(result.LeftOut);
        Assert.Equal(then, result.Revision);

        EtcdRollbackResult again = await client.RollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(then), cancellationToken: Token);
        Assert.Equal((0L, 0L), (again.RestoredCount, again.DeletedCount));

        await client.RollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(result.RevisionBefore), cancellationToken: Token);
        Assert.Equal(before, await ContentAsync(client, 0));
    }

    [Fact]
    public async Task An_undo_keeps_what_others_wrote_after_the_rollback()
    {
        EtcdClient client = NewClient();
        var range = EtcdRange.Prefix(Prefix);
        await PutAsync("good", "changed", "contested", "removed", "untouched");
        long then = (await client.Kv.GetRangeAsync(range, cancellationToken: Token)).Header.Revision;
        await PutAsync("bad", "added", "changed", "contested", "removed");
        EtcdRollbackResult done = await client.RollbackAsync(range, EtcdPointInTime.AtRevision(then), cancellationToken: Token);
        await PutAsync("theirs", "contested", "new", "untouched");
        await client.Kv.DeleteAsync(Prefix + "removed", Token);

        EtcdRollbackResult undone =
            await client.RollbackAsync(range, EtcdPointInTime.AtRevision(done.UndoToRevision), new() { FromRevision = done.UndoFromRevision }, Token);

        Assert.Equal(["contested", "removed"], undone.Kept.Select(Name));
        Assert.Equal(
            ["added=bad", "changed=bad", "contested=theirs", "new=theirs", "untouched=theirs"],
            (await client.Kv.GetRangeAsync(range, cancellationToken: Token)).Items.Select(item => $"{Name(item.Key)}={item.Value}"));

        async Task PutAsync(string value, params string[] names) =>
            await client.Kv.CommitAsync(new EtcdTxn().Then([.. names.Select(name => EtcdOp.Put(Prefix + name, value))]), cancellationToken: Token);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_undo_does_not_revive_a_key_that_the_rollback_left_alone(bool isToldInAdvance)
    {
        EtcdClient client = NewClient();
        var range = EtcdRange.Prefix(Prefix);
        long then = (await client.Kv.PutAsync(Prefix + "changed", "good", cancellationToken: Token)).Revision;
        long shown = (await client.Kv.PutAsync(Prefix + "changed", "bad", cancellationToken: Token)).Revision;
        await client.Kv.PutAsync(Prefix + "new", "theirs", cancellationToken: Token);
        (long To, long From) undo = default;
        var options = new EtcdRollbackOptions { FromRevision = shown, BeforeFirstWrite = begun => undo = (begun.UndoToRevision, begun.UndoFromRevision) };
        EtcdRollbackResult done = await client.RollbackAsync(range, EtcdPointInTime.AtRevision(then), options, Token);
        undo = isToldInAdvance ? undo : (done.UndoToRevision, done.UndoFromRevision);
        await client.Kv.DeleteAsync(Prefix + "new", Token);

        await client.RollbackAsync(range, EtcdPointInTime.AtRevision(undo.To), new() { FromRevision = undo.From }, Token);

        Assert.Equal(
            ["changed=bad"], (await client.Kv.GetRangeAsync(range, cancellationToken: Token)).Items.Select(item => $"{Name(item.Key)}={item.Value}"));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_rollback_may_be_longer_than_a_transaction()
    {
        EtcdClient client = NewClient();
        string large = new('x', 300_000);
        foreach (int i in Enumerable.Range(0, 400))
            await client.Kv.PutAsync($"{Prefix}{i:000}", i % 50 == 0 ? large + i : $"{i}", cancellationToken: Token);
        long then = (await client.Kv.GetRangeAsync(EtcdRange.Prefix(Prefix), new EtcdRangeOptions { CountOnly = true }, Token)).Header.Revision;
        await client.Kv.DeleteAsync(EtcdRange.Between(Prefix + "100", Prefix + "300"), cancellationToken: Token);
        foreach (int i in Enumerable.Range(250, 300))
            await client.Kv.PutAsync($"{Prefix}{i:000}", "new", cancellationToken: Token);

        var options = new EtcdRollbackOptions { PageSize = 30, CountOnly = true };
        EtcdRollbackResult result = await client.RollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(then), options, Token);
        Assert.Equal(await ContentAsync(client, then), await ContentAsync(client, 0));
        Assert.Equal((300L, 150L), (result.RestoredCount, result.DeletedCount));
        Assert.Empty(result.Restored);
    }

    /// <summary>Many small values in a row make pages long, so the next page has many large ones.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public async Task Large_values_between_small_ones_suit_a_client_that_takes_short_responses()
    {
        EtcdClient client = NewClient(configure: static options => options.MaxReceiveMessageSize = 1_500_000);
        string large = new('x', 700_000);
        foreach (int i in Enumerable.Range(0, 400))
            await client.Kv.PutAsync($"{Prefix}{i:000}", i is >= 300 and < 310 ? large + i : $"{i}", cancellationToken: Token);
        long then = (await client.Kv.DeleteAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token)).Revision - 1;

        var options = new EtcdRollbackOptions { CountOnly = true };
        EtcdRollbackResult result = await client.RollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(then), options, Token);
        Assert.Equal(400, result.RestoredCount);
        Assert.Equal(await ContentAsync(NewClient(), then), await ContentAsync(NewClient(), 0));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Concurrent_writes_are_kept_and_reported()
    {
        EtcdClient client = NewClient();
        EtcdClient other = NewClient();
        long then = (await client.Kv.PutAsync(Prefix + "999", "old", cancellationToken: Token)).Revision;
        foreach (int i in Enumerable.Range(0, 300))
            await client.Kv.PutAsync($"{Prefix}{i:000}", "new", cancellationToken: Token);
        await client.Kv.PutAsync(Prefix + "999", "new", cancellationToken: Token);

        // The first report comes after the first transaction, and before the others.
        var report = new AtFirst(() => Task.Run(async () =>
        {
            await other.Kv.PutAsync(Prefix + "299", "theirs", cancellationToken: Token);
            await other.Kv.PutAsync(Prefix + "999", "theirs", cancellationToken: Token);
            await other.Kv.PutAsync(Prefix + "000", "theirs, again", cancellationToken: Token);
            await other.Kv.PutAsync(Prefix + "unknown", "theirs", cancellationToken: Token);
        }).GetAwaiter().GetResult());
        EtcdRollbackResult result = await client.RollbackAsync(
            EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(then), new EtcdRollbackOptions { Progress = report }, Token);

        Assert.Equal(["000", "299", "999", "unknown"], result.Kept.Select(Name).Order());
        Assert.Equal(
            ["000=theirs, again", "299=theirs", "999=theirs", "unknown=theirs"],
            await ContentAsync(client, 0));
    }

    /// <summary>An answer is lost, and somebody writes before the next try.</summary>
    /// <param name="isCarriedOut">Whether the transaction was carried out all the same.</param>
    /// <param name="others">What is done to the key a: it is deleted, or first written as it was.</param>
    [Theory]
    [InlineData(true, "delete")]
    [InlineData(false, "nothing")]
    [InlineData(false, "restore and delete")]
    public async Task After_a_lost_response_no_key_is_created_that_somebody_has_deleted(bool isCarriedOut, string others)
    {
        EtcdClient client = NewClient();
        foreach (string name in new[] { "a", "b", "c" })
            await client.Kv.PutAsync(Prefix + name, "old", cancellationToken: Token);
        long then = (await client.Kv.DeleteAsync(EtcdRange.Between(Prefix + "a", Prefix + "c"), cancellationToken: Token)).Revision - 1;
        await client.Kv.PutAsync(Prefix + "c", "new", cancellationToken: Token);

        // The first transaction only asks whether the others are allowed.
        int transactions = 0;
        FaultProxy proxy = NewProxy();
        IEtcdClient losing = KvInterceptor.Create(NewPlainClient(proxy.Url), (name, _, go) =>
            name == nameof(IEtcdKv.CommitAsync) && ++transactions == 2 ? InterceptingProxy.Answer(LoseAsync(go)) : go());
        EtcdRollbackResult result = await losing.RollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(then), cancellationToken: Token);

        Assert.Equal(isCarriedOut ? ["b=old", "c=old"] : ["a=old", "b=old", "c=old"], await ContentAsync(client, 0));
        Assert.Equal(["a", "b", "c"], result.Restored.Select(Name));
        Assert.Equal(isCarriedOut ? ["a"] : [], result.Kept.Select(Name));

        async ValueTask<EtcdTxnResult> LoseAsync(Func<object?> go)
        {
            proxy.Hold(isCarriedOut ? ProxyDirection.ToClient : ProxyDirection.ToServer);
            var answer = (ValueTask<EtcdTxnResult>)go()!;
            if (isCarriedOut)
                await UntilAsync(async () => await client.Kv.GetAsync(Prefix + "a", cancellationToken: Token) is not null);
            if (others == "restore and delete")
                await client.Kv.PutAsync(Prefix + "a", "old", cancellationToken: Token);
            if (others != "nothing")
                await client.Kv.DeleteAsync(Prefix + "a", Token);
            proxy.Reset();
            proxy.Release();
            return await answer;
        }
    }

    [Fact]
    public async Task An_exact_rollback_restores_a_leased_key_only_if_its_lease_is_alive()
    {
        EtcdClient client = NewClient();
        EtcdLeaseId living = (await client.Leases.GrantAsync(TimeSpan.FromMinutes(5), cancellationToken: Token)).Id;
        EtcdLeaseId ended = (await client.Leases.GrantAsync(TimeSpan.FromMinutes(5), cancellationToken: Token)).Id;
        await client.Kv.PutAsync(Prefix + "ended", "a", new EtcdPutOptions { Lease = ended }, Token);
        long then = (await client.Kv.PutAsync(Prefix + "living", "b", new EtcdPutOptions { Lease = living }, Token)).Revision;
        await client.Leases.RevokeAsync(ended, cancellationToken: Token);
        await client.Kv.PutAsync(Prefix + "living", "b", cancellationToken: Token);

        var exact = new EtcdRollbackOptions { KeepLeases = false };
        EtcdRollbackResult result = await client.RollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(then), exact, Token);
        Assert.Equal(["ended"], result.LeftOut.Select(Name));
        Assert.Equal(["living"], result.Restored.Select(Name));
        Assert.Equal(living, (await client.Kv.GetAsync(Prefix + "living", cancellationToken: Token))!.Lease);
        Assert.Null(await client.Kv.GetAsync(Prefix + "ended", cancellationToken: Token));

        var withoutLease = new EtcdRollbackOptions { EndedLeases = EtcdEndedLeasePolicy.RestoreWithoutLease };
        await client.RollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(then), withoutLease, Token);
        EtcdKeyValue? back = await client.Kv.GetAsync(Prefix + "ended", cancellationToken: Token);
        Assert.Equal(("a", EtcdLeaseId.None), (back!.Value.ToString(), back.Lease));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Keys_whose_lease_expires_during_the_rollback_are_not_restored()
    {
        EtcdClient client = NewClient();
        EtcdLeaseId lease = (await client.Leases.GrantAsync(TimeSpan.FromMinutes(5), cancellationToken: Token)).Id;
        foreach (int i in Enumerable.Range(0, 400))
            await client.Kv.PutAsync($"{Prefix}{i:000}", "", new EtcdPutOptions { Lease = lease }, Token);
        long then = (await client.Kv.DeleteAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token)).Revision - 1;

        var report = new AtFirst(() => Task.Run(() => client.Leases.RevokeAsync(lease, cancellationToken: Token).AsTask()).GetAwaiter().GetResult());
        EtcdRollbackResult result = await client.RollbackAsync(
            EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(then), new EtcdRollbackOptions { KeepLeases = false, Progress = report }, Token);

        Assert.Empty(await ContentAsync(client, 0));
        Assert.Equal(400, result.Restored.Count + result.LeftOut.Count);
    }

    [Fact]
    public async Task Keeping_leases_spares_locks_that_change_hands_during_the_rollback()
    {
        EtcdClient client = NewClient(configure: own => own.LockHolder = "");
        await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(5), Token);
        EtcdLeaseId lease = (await client.Leases.GrantAsync(TimeSpan.FromMinutes(5), cancellationToken: Token)).Id;
        var mutex = new EtcdMutex(session, Prefix + "lock");
        EtcdLock first = await mutex.LockAsync(Token);
        long then = (await client.Kv.PutAsync(Prefix + "taken", "old", cancellationToken: Token)).Revision;
        await first.DisposeAsync();
        await client.Kv.DeleteAsync(Prefix + "taken", Token);
        await client.Kv.PutAsync(Prefix + "added", "", cancellationToken: Token);
        await client.Kv.PutAsync(Prefix + "released", "", new EtcdPutOptions { Lease = lease }, Token);

        EtcdLock? second = null;
        var options = new EtcdRollbackOptions
        {
            Exclude = [EtcdRange.Single(Prefix + "busy")],
            BeforeFirstWrite = _ => Task.Run(async () =>
            {
                second = await mutex.LockAsync(Token);
                await client.Kv.PutAsync(Prefix + "taken", "theirs", new EtcdPutOptions { Lease = lease }, Token);
                await client.Kv.DeleteAsync(Prefix + "released", Token);
                await client.Kv.PutAsync(Prefix + "busy", "theirs", cancellationToken: Token);
            }).GetAwaiter().GetResult(),
        };
        EtcdRollbackResult result = await client.RollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(then), options, Token);

        Assert.Equal(["released", "taken"], result.Leased.Select(Name));
        Assert.Equal([first.Key], result.LeftOut);
        Assert.Empty(result.Kept);
        Assert.Equal(["busy=theirs", $"{Name(second!.Key)}=", "taken=theirs"], await ContentAsync(client, 0));
        Assert.True((await client.Kv.CommitAsync(new EtcdTxn().If(second.StillHeld), cancellationToken: Token)).Succeeded);
        Assert.False((await client.Kv.CommitAsync(new EtcdTxn().If(first.StillHeld), cancellationToken: Token)).Succeeded);
    }

    [Fact]
    public async Task Compacted_and_future_revisions_are_refused_and_nothing_is_written()
    {
        EtcdClient client = NewClient();
        long then = (await client.Kv.PutAsync(Prefix + "k", "old", cancellationToken: Token)).Revision;
        long now = (await client.Kv.PutAsync(Prefix + "k", "new", cancellationToken: Token)).Revision;
        await client.Kv.CompactAsync(now, cancellationToken: Token);

        await Assert.ThrowsAsync<EtcdCompactedException>(async () => await RollbackAsync(then));
        EtcdException future = await Assert.ThrowsAsync<EtcdException>(async () => await RollbackAsync(now + 1_000_000));
        Assert.Equal(EtcdErrorId.FutureRevision, future.ErrorId);
        Assert.Equal(now, (await client.Kv.GetAsync(Prefix + "k", cancellationToken: Token))!.ModRevision);

        ValueTask<EtcdRollbackResult> RollbackAsync(long revision) =>
            client.RollbackAsync(EtcdRange.Prefix(Prefix), EtcdPointInTime.AtRevision(revision), cancellationToken: Token);
    }

    private async Task<string[]> ContentAsync(EtcdClient client, long revision) =>
        [.. await client.Kv.ListAsync(EtcdRange.Prefix(Prefix), new EtcdListOptions { Revision = revision }, Token)
            .Select(item => $"{Name(item.Key)}={item.Value}").ToListAsync(Token)];

    private string Name(EtcdKey key) => key.ToString()[Prefix.Length..];

    /// <summary>Does something at the first report.</summary>
    private sealed class AtFirst(Action act) : IProgress<EtcdRollbackChange>
    {
        private bool _isDone;

        public void Report(EtcdRollbackChange value)
        {
            if (_isDone)
                return;
            _isDone = true;
            act();
        }
    }
}
