using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Reflection;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging;

namespace Etcd.Client.Tests.Diagnostics;

/// <summary>Goal: one span and one measurement for each call, with the names that dashboards expect and without keys or values.</summary>
public sealed class TelemetryTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    [Fact]
    public async Task A_call_is_one_span_with_its_retries_in_it()
    {
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == EtcdTelemetry.ActivitySourceName,
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        using Activity test = new Activity("test").Start();
        EtcdClient client = NewClient($"http://127.0.0.1:{FreePorts.Take()},{Url}");

        await client.Kv.PutAsync(Prefix + "a", "v", cancellationToken: Token);
        await client.Kv.PutAsync(Prefix + "b", "v", cancellationToken: Token);
        await Assert.ThrowsAsync<EtcdLeaseNotFoundException>(async () => await client.Leases.RevokeAsync(new EtcdLeaseId(1), cancellationToken: Token));

        Activity[] ours = [.. spans.Where(span => span.TraceId == test.TraceId)];
        Assert.Equal(["put", "put", "lease_revoke"], ours.Select(span => span.OperationName));
        Assert.All(ours, span => Assert.Equal("etcd", span.GetTagItem("db.system.name")));
        Assert.Equal(new Uri(Url).Port, ours[0].GetTagItem("server.port"));
        Assert.Equal(ActivityStatusCode.Error, ours[2].Status);
        Assert.Equal("LeaseNotFound", ours[2].GetTagItem("error.type"));
        Assert.DoesNotContain(ours.SelectMany(span => span.TagObjects), tag => tag.Value?.ToString()?.Contains(Prefix, StringComparison.Ordinal) ?? false);
    }

    [Fact]
    public async Task Calls_and_watches_are_measured()
    {
        var seen = new ConcurrentDictionary<string, double>();
        using var listener = new MeterListener
        {
            InstrumentPublished = (instrument, self) =>
            {
                if (instrument.Meter.Name == EtcdTelemetry.MeterName)
                    self.EnableMeasurementEvents(instrument);
            },
        };
        listener.SetMeasurementEventCallback<long>((i, value, _, _) => seen.AddOrUpdate(i.Name, value, (_, sum) => sum + value));
        listener.SetMeasurementEventCallback<double>((i, value, _, _) => seen.AddOrUpdate(i.Name, value, (_, sum) => sum + value));
        listener.Start();
        EtcdClient client = NewClient();

        await using EtcdWatcher watcher = await client.Watch.StartAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token);
        await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(60), Token);
        await client.Kv.PutAsync(Prefix + "a", "v", cancellationToken: Token);
        await using IAsyncEnumerator<EtcdWatchBatch> batches = watcher.GetAsyncEnumerator(Token);
        await NextAsync(batches);

        Assert.True(seen["db.client.operation.duration"] > 0);
        Assert.True(seen["etcd.client.watch.events"] >= 1);
        Assert.Contains("etcd.client.watch.active", seen.Keys);
        Assert.Contains("etcd.client.lease.active", seen.Keys);
    }

    [Fact]
    public async Task Locks_are_counted_while_callers_wait_and_hold()
    {
        using MeterListener listener = ListenToLocks(out ConcurrentDictionary<string, double> seen);
        EtcdClient client = NewClient();
        await using EtcdSession first = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(60), Token);
        await using EtcdSession second = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(60), Token);

        EtcdLock held = await new EtcdMutex(first, Prefix + "lock").LockAsync(Token);
        Task<EtcdLock> waiting = new EtcdMutex(second, Prefix + "lock").LockAsync(Token).AsTask();
        Assert.Equal((1, 1), (seen["etcd.client.lock.held"], seen["etcd.client.lock.waiting"]));
        Assert.Null(await new EtcdMutex(second, Prefix + "lock").TryLockAsync(cancellationToken: Token));
        await held.DisposeAsync();
        await held.DisposeAsync();
        await using (await waiting)
            Assert.Equal((1, 0), (seen["etcd.client.lock.held"], seen["etcd.client.lock.waiting"]));

        Assert.Equal(0, seen["etcd.client.lock.held"]);
        Assert.Equal((2, 1), (seen["etcd.client.lock.wait.duration True"], seen["etcd.client.lock.wait.duration False"]));
    }

    [Fact]
    public async Task A_wait_that_outlasts_its_session_is_one_wait()
    {
        using MeterListener listener = ListenToLocks(out ConcurrentDictionary<string, double> seen);
        EtcdClient client = NewClient();
        await using var locks = new EtcdLocks(client);
        string name = Prefix + "lock";
        await using EtcdSession first = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(60), Token);
        EtcdLock held = await new EtcdMutex(first, "locks/" + name).LockAsync(Token);

        Task<EtcdLock> waiting = locks.AcquireAsync(name, Token).AsTask();
        EtcdKeyValue? waiter = null;
        await UntilAsync(async () =>
        {
            EtcdRangeResult line = await client.Kv.GetRangeAsync(EtcdRange.Prefix($"locks/{name}/"), cancellationToken: Token);
            waiter = line.Items.FirstOrDefault(key => key.Lease != first.LeaseId);
            return waiter is not null;
        });
        await client.Leases.RevokeAsync(waiter!.Lease, cancellationToken: Token);
        await held.DisposeAsync();
        await using (await waiting)
            Assert.Equal((1, 0), (seen["etcd.client.lock.held"], seen["etcd.client.lock.waiting"]));

        Assert.Equal(2, seen["etcd.client.lock.wait.duration True"]);
        Assert.DoesNotContain("etcd.client.lock.wait.duration False", seen.Keys);
    }

    [Fact]
    public void Log_event_IDs_are_unique()
    {
        int[] ids =
        [
            .. typeof(EtcdClient).Assembly.GetTypes().Concat(typeof(EtcdHealthCheck).Assembly.GetTypes())
                .SelectMany(type => type.GetMethods(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic))
                .Select(method => method.GetCustomAttribute<LoggerMessageAttribute>()?.EventId)
                .OfType<int>(),
        ];

        Assert.True(ids.Length > 5);
        Assert.Equal(ids.Length, ids.Distinct().Count());
        Assert.DoesNotContain(0, ids);
    }

    /// <summary>Sums what this test does with locks. Others take some at the same time; what this one does flows with its context.</summary>
    private static MeterListener ListenToLocks(out ConcurrentDictionary<string, double> seen)
    {
        var sums = new ConcurrentDictionary<string, double>();
        string here = Guid.NewGuid().ToString();
        var tests = new AsyncLocal<string> { Value = here };
        var listener = new MeterListener
        {
            InstrumentPublished = (instrument, self) =>
            {
                if (instrument.Name.StartsWith("etcd.client.lock.", StringComparison.Ordinal))
                    self.EnableMeasurementEvents(instrument);
            },
        };
        void Add(string name, double value) => _ = tests.Value == here ? sums.AddOrUpdate(name, value, (_, sum) => sum + value) : 0;
        listener.SetMeasurementEventCallback<long>((i, value, _, _) => Add(i.Name, value));
        listener.SetMeasurementEventCallback<double>((i, _, tags, _) => Add($"{i.Name} {tags[0].Value}", 1));
        listener.Start();
        seen = sums;
        return listener;
    }
}
