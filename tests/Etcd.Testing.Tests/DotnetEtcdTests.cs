using System.Text.RegularExpressions;
using Etcd.Client;
using Etcd.TestKit;
using Etcdserverpb;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using V3Lockpb;
using IOldClient = dotnet_etcd.interfaces.IEtcdClient;
using OldRegistration = dotnet_etcd.DependencyInjection.ServiceCollectionExtensions;

namespace Etcd.Testing.Tests;

/// <summary>Goal: the table in docs/migrate.md is right. Method: one application makes each row's two calls, against one server.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Usage", "xUnit1051", Justification = "The calls are the table's, word for word.")]
public sealed partial class DotnetEtcdTests : IAsyncLifetime
{
    private const string Page = "docs/migrate.md";
    private const string Source = "tests/Etcd.Testing.Tests/DotnetEtcdTests.cs";

    private EtcdTestServer _server = null!;
    private IHost _host = null!;

    private (IOldClient Old, IEtcdClient Client) Clients =>
        (_host.Services.GetRequiredService<IOldClient>(), _host.Services.GetRequiredService<IEtcdClient>());

    public async ValueTask InitializeAsync()
    {
        _server = await EtcdTestServer.StartAsync();
        string url = _server.Url;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddEtcdClient(url);
        OldRegistration.AddEtcdClient(builder.Services, options =>
        {
            options.ConnectionString = url;
            options.UseInsecureChannel = true;
        });
        _host = builder.Build();
    }

    public async ValueTask DisposeAsync()
    {
        _host.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public void The_page_shows_only_code_that_runs_here()
    {
        string source = File.ReadAllText(Path.Combine(Repository.Root, Source));
        string section = File.ReadAllText(Path.Combine(Repository.Root, Page)).Split("## From dotnet-etcd")[1];
        string[] calls = [.. section.Split('\n').Where(static line => line.StartsWith("| `", StringComparison.Ordinal))
            .SelectMany(static row => row.Split('|')[1..3]).SelectMany(static cell => Code().Matches(cell)).Select(static code => code.Groups[1].Value)];

        Assert.NotEmpty(calls);
        Assert.All(calls, call => Assert.Contains(call, source, StringComparison.Ordinal));
        ReadmeExamples.AssertCompiled(Page, Source, 2);
    }

    [Fact]
    public async Task Each_client_reads_and_deletes_the_keys_of_the_other()
    {
        (IOldClient old, IEtcdClient client) = Clients;
        (string key, string value, string prefix) = ("a/1", "ä", "a/");

        await old.PutAsync(key, value);
        Assert.Equal(value, (await client.Kv.GetAsync(key))?.Value.ToString());
        Assert.Equal(key, (await client.Kv.ListAsync(EtcdRange.Prefix(prefix)).SingleAsync()).Key.ToString());
        await client.Kv.DeleteAsync(key);
        Assert.Equal("", await old.GetValAsync(key));

        await client.Kv.PutAsync(key, value);
        Assert.Equal(value, (await old.GetRangeValAsync(prefix))[key]);
        await old.DeleteAsync(key);
        Assert.Null(await client.Kv.GetAsync(key));

        await old.PutAsync(key, value);
        Assert.Equal(1, (await client.Kv.DeleteAsync(EtcdRange.Prefix(prefix))).Deleted);
        await client.Kv.PutAsync(key, value);
        Assert.Equal(1, (await old.DeleteRangeAsync(prefix)).Deleted);
    }

    [Fact]
    public async Task A_transaction_sees_the_write_of_the_other()
    {
        (IOldClient old, IEtcdClient client) = Clients;
        (string key, string value) = ("a", "1");
        var request = new TxnRequest
        {
            Compare = { new Compare { Key = ByteString.CopyFromUtf8(key), Target = Compare.Types.CompareTarget.Create, CreateRevision = 0 } },
            Success = { new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8(key) } } },
        };

        Assert.True((await old.TransactionAsync(request)).Succeeded);
        Assert.False((await client.Kv.CommitAsync(new EtcdTxn().If(EtcdCompare.NotExists(key)).Then(EtcdOp.Put(key, value)))).Succeeded);
    }

    [Fact]
    public async Task Both_watches_see_a_change()
    {
        (IOldClient old, IEtcdClient client) = Clients;
        const string prefix = "a/";
        WatchResponse? seen = null;
        Action<WatchResponse> callback = response => seen = response.Events.Count == 0 ? seen : response;

        await old.WatchRangeAsync(prefix, callback);
        Task<EtcdWatchBatch> batch = client.Watch.WatchAsync(EtcdRange.Prefix(prefix)).FirstAsync().AsTask();
        // Neither call waits until the server has the watch.
        await UntilAsync(async () =>
        {
            await client.Kv.PutAsync("a/1", "1");
            return seen is not null && batch.IsCompleted;
        });

        Assert.Equal(("a/1", "a/1"), (seen!.Events[0].Kv.Key.ToStringUtf8(), (await batch).Events[0].Key.ToString()));
    }

    [Fact]
    public async Task Leases_are_shared_and_locks_exclude_each_other()
    {
        (IOldClient old, IEtcdClient client) = Clients;
        IEtcdLocks locks = _host.Services.GetRequiredService<IEtcdLocks>();
        TimeSpan ttl = Patience;
        var request = new LeaseGrantRequest { TTL = (long)ttl.TotalSeconds };
        using var ending = new CancellationTokenSource();
        CancellationToken token = ending.Token;

        long id = (await old.LeaseGrantAsync(request)).ID;
        Task renewing = old.LeaseKeepAlive(id, token);
        await using EtcdSession session = await client.Leases.CreateSessionAsync(ttl);
        Assert.Equal(2, (await client.Leases.ListAsync()).Count);

        LockResponse held = await old.LockAsync(new LockRequest { Name = ByteString.CopyFromUtf8("locks/report"), Lease = id });
        Assert.Null(await locks.TryAcquireAsync("report"));
        await old.UnlockAsync(new UnlockRequest { Key = held.Key });
        await using EtcdLock ours = await locks.AcquireAsync("report");

        await ending.CancelAsync();
        await renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex Code();
}
