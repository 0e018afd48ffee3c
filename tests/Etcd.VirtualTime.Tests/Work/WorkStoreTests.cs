using System.Runtime.CompilerServices;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.VirtualTime.Tests.Work;

/// <summary>Goal: a store that refuses requests, loses responses or is restored stops no work that has its claim, and hides no trouble.</summary>
public sealed class WorkStoreTests : WorkSuite
{
    protected override string Url => Member.Url;

    [Fact]
    public async Task The_group_prefixes_are_all_the_permissions_needed_and_a_missing_one_is_named()
    {
        await Client.Auth.AddUserAsync("root", "root", cancellationToken: Token);
        await Client.Auth.GrantRoleAsync("root", "root", cancellationToken: Token);
        await Client.Auth.AddUserAsync("app", "app", cancellationToken: Token);
        await Client.Auth.AddRoleAsync("app", cancellationToken: Token);
        await Client.Auth.GrantRoleAsync("app", "app", cancellationToken: Token);
        await Client.Auth.EnableAsync(cancellationToken: Token);
        string app = $"Endpoints={Url};Username=app;Password=app";
        WorkInstance partitions = await StartAsync(NewClient(app), AddPartitions);
        WorkInstance schedule = await StartAsync(NewClient(app), AddSchedule);

        await ComplainsAsync(partitions, $"read and write the prefix partitions/{Name}/");
        await ComplainsAsync(schedule, $"read and write the prefix schedules/{Name}/");
        EtcdClient root = NewClient($"Endpoints={Url};Username=root;Password=root");
        foreach (string prefix in (string[])[$"partitions/{Name}/", $"schedules/{Name}/"])
            await root.Auth.GrantPermissionAsync("app", EtcdPermissionType.ReadWrite, EtcdRange.Prefix(prefix), cancellationToken: Token);

        await UntilAsync(() => partitions.Owned.Count == 2 && schedule.CountLogged(131) > 0);
        await schedule.Get<IEtcdSchedule>().TriggerAsync(Token);
        await UntilAsync(() => schedule.CountLogged(151) == 1);
    }

    [Fact]
    public async Task Owners_continue_in_a_full_store_and_a_new_instance_reports_it()
    {
        Member = (await World.StartClusterAsync(1, static options => options with { QuotaBackendBytes = 1 << 20 }))[0];
        WorkInstance owner = await StartAsync(NewClient(), AddPartitions);
        await UntilAsync(() => owner.Owned.Count == 2);
        IReadOnlyList<EtcdPartition> owned = owner.Owned;
        await UntilAsync(async () => await Record.ExceptionAsync(async () => await Client.Kv.PutAsync("fill", new byte[400_000], null, Token)) is not null);
        await UntilAsync(async () => (await Client.Maintenance.ListAlarmsAsync(cancellationToken: Token)).Count > 0);

        WorkInstance late = await StartAsync(NewClient(), AddPartitions);

        await ComplainsAsync(late, "space exceeded");
        Assert.Equal(owned, owner.Owned);
    }

    [Fact]
    public async Task Partitions_are_handed_over_while_only_the_reserve_is_left()
    {
        Member = (await World.StartClusterAsync(1, static options => options with { QuotaBackendBytes = 4_000_000, QuotaReservePercent = 10 }))[0];
        WorkInstance first = await StartAsync(NewClient(), AddMany);
        await UntilAsync(() => first.Owned.Count == 64);
        foreach (int bytes in (int[])[400_000, 40_000, 2000])
        {
            await UntilAsync(async () =>
                await Record.ExceptionAsync(async () => await Client.Kv.PutAsync("fill", new byte[bytes], null, Token)) is EtcdException { Limit: "reserve" });
        }

        WorkInstance second = await StartAsync(NewClient(), AddMany);

        await UntilAsync(() => (first.Owned.Count, second.Owned.Count) == (32, 32));
        await IsHealthyAsync(second);

        void AddMany(IServiceCollection services) =>
            services.AddEtcdPartitions(Name, 64).AddPartitionService<WorkInstance.Service>();
    }

    [Fact]
    public async Task A_watch_that_stays_silent_is_reported_and_replaced_by_reads()
    {
        const int WatchStalled = 136;
        IEtcdWatch silent = InterceptingProxy.Create<IEtcdWatch>(Client.Watch, static (_, arguments, go) =>
            OnlySnapshotAsync((IAsyncEnumerable<EtcdWatchBatch>)go()!, arguments.OfType<CancellationToken>().Single()));
        IEtcdClient lagging = InterceptingProxy.Create<IEtcdClient>(Client, (name, _, go) => name == "get_Watch" ? silent : go());
        WorkInstance instance = await StartAsync(NewClient(), services => AddPartitions(services.AddSingleton(lagging)));

        await UntilAsync(() => instance.Owned.Count == 2);

        Assert.NotEqual(0, instance.CountLogged(WatchStalled));

        static async IAsyncEnumerable<EtcdWatchBatch> OnlySnapshotAsync(IAsyncEnumerable<EtcdWatchBatch> all, [EnumeratorCancellation] CancellationToken cancellation)
        {
            await foreach (EtcdWatchBatch batch in all.WithCancellation(cancellation))
            {
                if (batch.Kind == EtcdWatchBatchKind.Snapshot)
                    yield return batch;
            }
        }
    }

    [Fact]
    public async Task Claims_whose_responses_are_lost_start_their_work_once()
    {
        IEtcdClient lossy = KvInterceptor.Create(Client, static (name, _, go) => name == "CommitAsync" ? InterceptingProxy.Answer(LoseAsync((ValueTask<EtcdTxnResult>)go()!)) : go());
        WorkInstance partitions = await StartAsync(NewClient(), services => AddPartitions(services.AddSingleton(lossy)));
        WorkInstance schedule = await StartAsync(NewClient(), services => AddSchedule(services.AddSingleton(lossy)));

        await UntilAsync(async () => await Client.TriggerScheduleAsync(Name, Token));
        await UntilAsync(async () => (await Client.GetScheduleAsync(Name, Token))!.LastRun is not null && partitions.Owned.Count == 2);

        Assert.Equal((1, 0, 0), (schedule.CountLogged(150), schedule.CountLogged(Lost), partitions.CountLogged(Lost)));

        static async ValueTask<EtcdTxnResult> LoseAsync(ValueTask<EtcdTxnResult> call)
        {
            await call;
            throw new EtcdException("The response was lost.");
        }
    }

    [Fact]
    public async Task A_live_restore_keeps_the_owners_and_an_exact_one_evicts_them_with_notice()
    {
        using var empty = new MemoryStream();
        await using (EtcdSnapshotStream snapshot = await Client.Maintenance.SnapshotAsync(cancellationToken: Token))
            await snapshot.CopyToAsync(empty, Token);
        WorkInstance instance = await StartAsync(NewClient(), AddPartitions);
        await UntilAsync(() => instance.Owned.Count == 2);
        EtcdPartition old = instance.Owned[0];

        await RestoreAsync(prepared => prepared.SwitchAsync(cancellationToken: Token));
        // It has read the keys again once it notices this.
        await Client.Kv.DeleteAsync($"partitions/{Name}/2/owners/1", Token);
        await UntilAsync(() => instance.CountLogged(Lost) == 1);
        Assert.True(await HoldsAsync(old) && !old.IsLost);

        await RestoreAsync(prepared => prepared.SwitchExactAsync(cancellationToken: Token));
        await FiresAsync(old.LostToken);
        await UntilAsync(() => instance.Owned is [var first, _] && first.FencingRevision > old.FencingRevision);

        async Task RestoreAsync(Func<EtcdPreparedRestore, ValueTask<EtcdRestoreResult>> complete)
        {
            empty.Position = 0;
            await using EtcdPreparedRestore prepared = await Client.Maintenance.PrepareRestoreAsync(empty, cancellationToken: Token);
            await complete(prepared);
        }
    }

    private void AddPartitions(IServiceCollection services) =>
        services.AddEtcdPartitions(Name, 2).AddPartitionService<WorkInstance.Service>();

    private void AddSchedule(IServiceCollection services) =>
        services.AddEtcdSchedule<WorkInstance.Job>(Name, "@yearly");

    private async Task<WorkInstance> StartAsync(EtcdClient client, Action<IServiceCollection> add)
    {
        WorkInstance instance = Keep(new WorkInstance("a", client, Time, add));
        await instance.StartAsync();
        return instance;
    }
}
