using Etcd.Client;
using Etcd.Protocol.Errors;
using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.Consistency;

/// <summary>
/// Goal: running services do not notice a password rotation. Method: three SDK instances with password files hold locks, campaign, write, read
/// and watch, while three processes restart in turn with both passwords, and then without the old one.
/// </summary>
[Collection(SerialCollection.Name)]
public sealed class PasswordRotationTests : IAsyncLifetime
{
    private const string Old = "old-password";
    private const string New = "new-password";
    private const string Current = "ETCD_MANAGED_PASSWORD_APP";
    private const string Previous = "ETCD_MANAGED_PREVIOUS_PASSWORD_APP";

    private readonly Deployment _cluster = new();
    private readonly TempFolder _folder = new();
    private readonly Stack<IAsyncDisposable> _open = [];
    private readonly List<Instance> _instances = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable open in _open)
            await open.DisposeAsync();

        await _cluster.DisposeAsync();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_call_fails_and_no_lease_or_event_is_lost(bool usesJwt)
    {
        await StartClusterAsync(usesJwt);
        for (int i = 0; i < 3; i++)
            _instances.Add(await StartInstanceAsync($"instance{i}"));

        EtcdLeadership leadership = await await Task.WhenAny(_instances.Select(static instance => instance.Campaign));

        // One file changes too early, one during the overlap, and one at the last moment.
        await File.WriteAllTextAsync(_instances[0].PasswordFile, New, Cancel);
        await RestartAsync(0);
        (_cluster.Variables[Current], _cluster.Variables[Previous]) = (New, Old);
        await RestartAsync(0);
        await File.WriteAllTextAsync(_instances[1].PasswordFile, New, Cancel);
        await RestartAsync(1, 2);
        await File.WriteAllTextAsync(_instances[2].PasswordFile, New, Cancel);
        _cluster.Variables.Remove(Previous);
        await RestartAsync(Deployment.All);

        await Task.WhenAll(_instances.Select(static instance => instance.Writers.DisposeAsync().AsTask()));
        await Task.WhenAll(_instances.Select(instance => VerifyAsync(instance, leadership)));
        Task<EtcdLeadership>[] waiting = [.. _instances.Select(static instance => instance.Campaign).Where(static c => !c.IsCompleted)];
        Assert.Equal(2, waiting.Length);
        await leadership.DisposeAsync();
        await await Task.WhenAny(waiting).WaitAsync(Patience, Cancel);
        foreach (EtcdClient member in Deployment.All.Select(i => Keep(_cluster.Connect(i))))
        {
            EtcdException refusal = await Assert.ThrowsAsync<EtcdAuthException>(async () => await member.Auth.AuthenticateAsync("app", Old, null, Cancel));
            Assert.Equal(EtcdErrorId.AuthFailed, refusal.ErrorId);
        }
    }

    private T Keep<T>(T open)
        where T : IAsyncDisposable
    {
        _open.Push(open);
        return open;
    }

    private async Task StartClusterAsync(bool usesJwt)
    {
        await File.WriteAllTextAsync(_folder.File("key"), new string('k', 32), Cancel);
        _cluster.Flags = ["--auto-bootstrap", "--managed-users=app:readwrite:app/"];
        _cluster.Variables["ETCD_AUTH_TOKEN"] = usesJwt ? $"jwt,sign-method=HS256,priv-key={_folder.File("key")}" : "simple";
        _cluster.Variables["ETCD_INITIAL_ROOT_PASSWORD"] = "root-password";
        _cluster.Variables[Current] = Old;
        await _cluster.StartAsync(Deployment.All);
    }

    private async Task<Instance> StartInstanceAsync(string name)
    {
        string file = _folder.File(name);
        await File.WriteAllTextAsync(file, Old, Cancel);
        EtcdClient client = Keep(new EtcdClient(
            $"Endpoints={string.Join(',', Deployment.All.Select(_cluster.ClientUrl))};Username=app;PasswordFile={file};Namespace=app/"));
        EtcdSession session = Keep(await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(15), Cancel));
        EtcdLock held = await Keep(new EtcdLocks(client, new EtcdLocksOptions { TimeToLive = session.TimeToLive })).AcquireAsync(name, Cancel);
        // It is read at the end. A full buffer would pause it until then.
        var everything = new EtcdWatchOptions { StartRevision = 1, BufferEvents = 1 << 20, BufferBytes = 1 << 30 };
        EtcdWatcher watcher = Keep(await client.Watch.StartAsync(EtcdRange.Prefix(KeyWriters.Prefix), everything, Cancel));
        Task<EtcdLeadership> campaign = new EtcdElection(session, "leader").CampaignAsync(name, Cancel).AsTask();
        return new Instance(file, client, session, held, campaign, watcher, Keep(new KeyWriters(client, writers: 1)));
    }

    private async Task RestartAsync(params int[] members)
    {
        foreach (int member in members)
        {
            await _cluster.StopAsync(member);
            await _cluster.StartAsync(member);
            await Task.WhenAll(_instances.Select(UntilRenewedAsync));
        }
    }

    // Otherwise the whole rotation could fit into one TTL.
    private Task UntilRenewedAsync(Instance instance)
    {
        TimeSpan remaining = instance.Session.Remaining;
        return _cluster.WaitUntilAsync("a lease renewal", async () =>
        {
            Assert.Empty(instance.Writers.Failures);
            Assert.NotNull(await instance.Client.Kv.GetAsync(instance.Lock.Key, null, Cancel));
            (TimeSpan before, remaining) = (remaining, instance.Session.Remaining);
            return remaining > before;
        });
    }

    private static async Task VerifyAsync(Instance instance, EtcdLeadership leadership)
    {
        Assert.Empty(instance.Writers.Failures);
        await instance.Writers.VerifyAsync(instance.Client);
        Assert.Equal((false, false, false), (instance.Session.IsLost, instance.Lock.IsLost, leadership.IsLost));
        Assert.True((await instance.Client.Kv.CommitAsync(new EtcdTxn().If(instance.Lock.StillHeld, leadership.StillHeld), null, Cancel)).Succeeded);

        EtcdRangeResult written = await instance.Client.Kv.GetRangeAsync(EtcdRange.Prefix(KeyWriters.Prefix), null, Cancel);
        List<long> seen = await instance.Watcher.SelectMany(static batch => batch.Events).Select(static e => e.KeyValue.ModRevision)
            .Take(written.Items.Count).ToListAsync(Cancel).AsTask().WaitAsync(Patience, Cancel);
        Assert.Equal(written.Items.Select(static kv => kv.ModRevision).Order(), seen);
    }

    private sealed record Instance(
        string PasswordFile, EtcdClient Client, EtcdSession Session, EtcdLock Lock, Task<EtcdLeadership> Campaign, EtcdWatcher Watcher, KeyWriters Writers);
}
