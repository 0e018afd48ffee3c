using System.Reflection;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Protocol.Errors;

namespace Etcd.Testing.Tests;

/// <summary>Goal: an application can mock the SDK. Method: this assembly sees none of the SDK's internals.</summary>
public sealed class MockingTests
{
    private static readonly string[] Libraries =
    [
        "Etcd.Aspire.Hosting", "Etcd.Client", "Etcd.Client.Hosting", "Etcd.Configuration", "Etcd.Configuration.Hosting",
        "Etcd.DataProtection", "Etcd.DistributedLock", "Etcd.Testing",
    ];

    internal static readonly Type[] Exported = [.. Libraries.SelectMany(name => Assembly.Load(name).GetExportedTypes())];
    private static readonly EtcdKeyValue Item = new("k", "v", 2, 3, 1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void Whatever_an_interface_returns_takes_or_throws_can_be_created()
    {
        HashSet<Type> needed = [];
        foreach (Type root in Exported.Where(type => type.IsInterface || type.IsAssignableTo(typeof(Exception))))
            Collect(root, needed);

        Assert.Superset(new HashSet<Type> { typeof(EtcdLock), typeof(EtcdLeasedKeys), typeof(EtcdOccurrence) }, needed);
        Assert.All(needed, type => Assert.True(CanCreate(type, []), $"{type} needs a public constructor or a method in {nameof(EtcdModelFactory)}"));
        Assert.False(CanCreate(typeof(EtcdStm), []));
    }

    [Fact]
    public async Task A_lock_is_lost_on_demand_but_not_after_its_release()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Token);
        await using EtcdClient client = etcd.CreateClient();
        using var lost = new CancellationTokenSource();
        int releases = 0;
        await using EtcdLock held = EtcdModelFactory.Lock("a", 7, lostToken: lost.Token);
        EtcdLock released = EtcdModelFactory.Lock("b", onDispose: () => releases++, lostToken: lost.Token);
        await released.DisposeAsync();
        await released.DisposeAsync();
        Assert.Equal((7L, false, true), (held.FencingRevision, held.IsLost, await PassesAsync(held)));

        await lost.CancelAsync();

        Assert.Equal((true, true, false), (held.LostToken.IsCancellationRequested, held.IsLost, await PassesAsync(held)));
        Assert.Equal((1, false, false), (releases, released.IsLost, await PassesAsync(released)));

        async Task<bool> PassesAsync(EtcdLock fake) => (await client.Kv.CommitAsync(new EtcdTxn().If(fake.StillHeld), null, Token)).Succeeded;
    }

    [Fact]
    public async Task A_leader_proclaims_until_it_has_lost()
    {
        using var lost = new CancellationTokenSource();
        List<EtcdValue> values = [];
        await using EtcdLeadership leadership = EtcdModelFactory.Leadership("e", onProclaim: values.Add, lostToken: lost.Token);
        await leadership.ProclaimAsync("ready", Token);
        Assert.Equal(TimeSpan.FromSeconds(15), leadership.Remaining);

        await lost.CancelAsync();

        await Assert.ThrowsAsync<EtcdSessionLostException>(async () => await leadership.ProclaimAsync("late", Token));
        Assert.Equal(("ready", TimeSpan.Zero), (Assert.Single(values).ToString(), leadership.Remaining));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_session_ends_by_loss_or_disposal_and_refuses_to_lock()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Token);
        await using EtcdClient client = etcd.CreateClient();
        using var lost = new CancellationTokenSource();
        int disposals = 0;
        await using EtcdSession session = EtcdModelFactory.Session(client, new EtcdLeaseId(5), lostToken: lost.Token);
        EtcdSession other = EtcdModelFactory.Session(client, new EtcdLeaseId(6), onDispose: () => disposals++, lostToken: Token);
        await Assert.ThrowsAsync<NotSupportedException>(async () => await new EtcdMutex(session, "m").LockAsync(Token));
        Assert.False(session.IsLost);

        await lost.CancelAsync();
        await other.DisposeAsync();

        Assert.Equal((true, true, 1), (session.IsLost, other.LostToken.IsCancellationRequested, disposals));
    }

    [Fact]
    public void A_transaction_has_the_supplied_results_of_the_branch_that_ran()
    {
        var put = EtcdOp.Put("k", "v");
        var read = EtcdOp.Get("k");
        var delete = EtcdOp.Delete("k");

        EtcdTxnResult result = EtcdModelFactory.TxnResult(false, 9, new EtcdTxn().Then(put).Else(read, delete), [EtcdModelFactory.RangeResult([Item])]);

        Assert.Equal((false, 9L, 1L), (result.Succeeded, result.Revision, result.ResultOf(read).Count));
        Assert.Same(Item, result.ResultOf(read).Items[0]);
        Assert.Throws<ArgumentException>(() => result.ResultOf(put));
        Assert.Throws<InvalidOperationException>(() => result.ResultOf(delete));
        Assert.Throws<InvalidOperationException>(() => EtcdModelFactory.TxnResult(true).ResultOf(put));
    }

    [Fact]
    public async Task A_watcher_and_a_snapshot_yield_what_they_were_given()
    {
        EtcdWatchBatch[] batches = [EtcdModelFactory.WatchBatch([new EtcdWatchEvent(EtcdEventType.Put, Item, null)])];
        byte[] content = [1, 2, 3];
        await using EtcdWatcher watcher = EtcdModelFactory.Watcher(batches.ToAsyncEnumerable());
        await using EtcdSnapshotStream snapshot = EtcdModelFactory.SnapshotStream(content);
        using var copy = new MemoryStream();

        await snapshot.CopyToAsync(copy, Token);

        Assert.Equal(content, copy.ToArray());
        Assert.Same(Item, Assert.Single(await watcher.ToListAsync(Token)).Events[0].KeyValue);
    }

    [Fact]
    public async Task A_restore_is_switched_to_once()
    {
        await using EtcdPreparedRestore prepared = EtcdModelFactory.PreparedRestore(
            keepsLeases => EtcdModelFactory.RestoreResult(9, 8, keepsLeases ? EtcdModelFactory.LeasedKeys(1, 2) : null),
            onDiscard: () => Assert.Fail("discarded after the switch"));

        Assert.Equal(2, (await prepared.SwitchAsync(null, Token)).Kept.KeyCount);
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await prepared.SwitchExactAsync(null, Token));
    }

    [Fact]
    public async Task An_error_equals_the_real_one()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Token);
        await using EtcdClient client = etcd.CreateClient();

        EtcdException real = await Assert.ThrowsAnyAsync<EtcdException>(async () => await client.Leases.RevokeAsync(new EtcdLeaseId(5), null, Token));

        Assert.Equal(Describe(real), Describe(EtcdModelFactory.Error(EtcdErrorId.LeaseNotFound)));
        Assert.Equal(Describe(real), Describe(EtcdModelFactory.LeaseNotFoundException()));
        Assert.True(EtcdModelFactory.TimeoutException(outcomeUnknown: true) is { IsTransient: true, OutcomeUnknown: true });

        static string Describe(EtcdException e) => $"{e.GetType()} {e.Code} {e.ErrorId} {e.IsTransient} {e.OutcomeUnknown} {e.Message}";
    }

    private static IEnumerable<Type> OursIn(Type type) =>
        type.HasElementType ? OursIn(type.GetElementType()!) : type.GenericTypeArguments.SelectMany(OursIn).Concat(Exported.Where(ours => ours == type));

    private static IEnumerable<Type> ArgumentsOf(MethodBase method) => method.GetParameters().SelectMany(parameter => OursIn(parameter.ParameterType));

    // Follows results too: a mock's result must be able to return its own.
    private static void Collect(Type type, HashSet<Type> needed)
    {
        if (!needed.Add(type))
            return;
        foreach (MethodInfo method in type.GetMethods(BindingFlags.Public | BindingFlags.Instance))
        {
            foreach (Type next in OursIn(method.ReturnType).Concat(type.IsInterface ? ArgumentsOf(method) : []))
                Collect(next, needed);
        }
    }

    private static bool CanCreate(Type type, Type[] pending)
    {
        IEnumerable<MethodBase> factories = new[] { type, typeof(EtcdModelFactory), typeof(EtcdWorkFakes) }
            .SelectMany(owner => owner.GetMethods(BindingFlags.Public | BindingFlags.Static)).Where(method => method.ReturnType.IsAssignableTo(type));
        return type.IsInterface || type.IsEnum || (!pending.Contains(type)
            && factories.Concat(type.GetConstructors()).Any(way => ArgumentsOf(way).All(argument => CanCreate(argument, [.. pending, type]))));
    }
}
