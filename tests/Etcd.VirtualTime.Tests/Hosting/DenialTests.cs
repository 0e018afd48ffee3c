using System.Diagnostics;
using Etcd.Client;
using Etcd.Protocol.Errors;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Etcd.VirtualTime.Tests.Hosting;

/// <summary>Goal: the exception of a denial says who was refused what, while spans stay free of keys.</summary>
public sealed class DenialTests : HostSuite
{
    private static readonly Dictionary<string, Func<IEtcdClient, Task>> Calls = new()
    {
        ["operation range; user 'app'; key 'team/hidden'"] = static async client => await client.Kv.GetAsync("hidden"),
        ["operation range; user 'app'; prefix 'team/hidden/'"] = static async client => await client.Kv.ListAsync(EtcdRange.Prefix("hidden/")).ToListAsync(),
        ["operation put; user 'app'; key 'team/hidden\\x0a\\x1b'"] = static async client => await client.Kv.PutAsync("hidden\n\e", "value"),
        ["operation delete_range; user 'app'; range '[team/hidden, team/z)'"] = static async client => await client.Kv.DeleteAsync(EtcdRange.Between("hidden", "z")),
        ["operation watch; user 'app'; key 'team/hidden'"] = static async client => await client.Watch.StartAsync("hidden"),
        ["operation txn; user 'app'; key 'team/own/a', key 'team/hidden'"] = static async client => await client.Kv.CommitAsync(
            new EtcdTxn().If(EtcdCompare.NotExists("own/a")).Then(EtcdOp.Put("own/a", "value"), EtcdOp.Txn(new EtcdTxn().Else(EtcdOp.Delete("hidden"))))),
        ["operation txn; user 'app'; key 'team/0', key 'team/1', key 'team/2', key 'team/3', key 'team/4' and 95 more"] = static async client =>
            await client.Kv.CommitAsync(new EtcdTxn().Then([.. Enumerable.Range(0, 100).Select(static i => EtcdOp.Get($"{i}"))])),
        ["operation user_list; user 'app'"] = static async client => await client.Auth.ListUsersAsync(),
        ["operation snapshot; user 'app'"] = static async client => await client.Maintenance.SnapshotAsync(),
    };

    public static TheoryData<string> Details => [.. Calls.Keys];

    [Theory]
    [MemberData(nameof(Details))]
    public async Task The_exception_names_the_operation_the_user_and_the_keys(string details)
    {
        (_, EtcdClient user) = await RestrictAsync("team/own/");
        List<Activity> spans = [];
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == EtcdTelemetry.ActivitySourceName,
            Sample = static (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = spans.Add,
        };
        ActivitySource.AddActivityListener(listener);

        EtcdAuthException denial = await Assert.ThrowsAsync<EtcdAuthException>(() => Calls[details](user.WithNamespace("team/")));

        Assert.Equal($"etcdserver: permission denied ({details})", denial.Message);
        Assert.Equal(EtcdErrorId.PermissionDenied, denial.ErrorId);
        Assert.NotEmpty(spans);
        Assert.DoesNotContain(spans, static span => $"{span.StatusDescription} {string.Join(' ', span.TagObjects)}".Contains("team/", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_cancelled_attempt_at_a_denied_lock_does_not_block_the_next()
    {
        (_, EtcdClient user) = await RestrictAsync("other/");
        await using EtcdSession session = await user.Leases.CreateSessionAsync(TimeSpan.FromMinutes(1), Token);
        var mutex = new EtcdMutex(session, "locks/a");
        using var cancellation = new CancellationTokenSource();
        Task first = mutex.LockAsync(cancellation.Token).AsTask();
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);

        await Assert.ThrowsAsync<EtcdAuthException>(async () => await mutex.TryLockAsync(cancellationToken: Token));
    }

    [Fact]
    public async Task A_denied_election_is_logged_once_although_each_attempt_has_another_key()
    {
        (_, EtcdClient user) = await RestrictAsync("other/");

        App app = await StartAsync("Orders", AddElection, user);
        await PassAsync(10);

        Assert.Equal(1, app.CountLogged(105));
        Assert.InRange(app.CountLogged(109), 5, 10);

        static void AddElection(IServiceCollection services) =>
            services.AddLogging(static logging => logging.SetMinimumLevel(LogLevel.Debug)).AddEtcdLeaderElection("elections/a").AddLeaderService<App>();
    }
}
