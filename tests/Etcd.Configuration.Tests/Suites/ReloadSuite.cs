using System.Collections.Concurrent;
using Etcd.Client;
using Etcd.TestKit;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Tests.Suites;

/// <summary>Goal: what changes in etcd changes in the application, one revision at a time, and nothing else does.</summary>
public abstract class ReloadSuite : ConfigurationSuite
{
    [Fact]
    public async Task Deletions_in_several_prefixes_are_one_reload()
    {
        await PutTogetherAsync(("0/A", "a"), ("1/B", "b"), ("1/C", "c"));
        IConfigurationRoot root = Follow(source =>
            source.Selections = [.. Enumerable.Range(0, 3).Select(i => EtcdKeySelection.Prefix($"{Prefix}{i}"))]);
        ConcurrentQueue<string> seen = Record(root, () => root["A"] + root["B"] + root["C"]);

        await Client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Delete(Prefix + "0/A"), EtcdOp.Delete(Prefix + "1/B")), null, Token);

        await UntilAsync(() => !seen.IsEmpty);
        Assert.Equal(["c"], seen);
    }

    [Fact]
    public async Task Puts_and_deletes_are_applied_and_signaled()
    {
        await PutAsync("Color", "blue");
        IConfigurationRoot root = Follow();
        ConcurrentQueue<string?> seen = Record(root, () => root["Color"]);

        await PutAsync("Color", "red");
        await UntilAsync(() => seen.Count == 1);
        await PutAsync("Size", "1");
        await UntilAsync(() => seen.Count == 2 && root["Size"] == "1");
        await Client.Kv.DeleteAsync(Prefix + "Color", Token);
        await UntilAsync(() => root["Color"] is null);

        await UntilAsync(() => seen.Count == 3);
        Assert.Equal(["red", "red", null], seen);
    }

    [Fact]
    public async Task Nothing_is_missed_between_the_load_and_the_watch()
    {
        await PutAsync("n", "0");
        IConfigurationRoot root = Follow();
        long revision = ProviderOf(root).Status.Revision;

        await PutAsync("n", "1");

        await UntilAsync(() => root["n"] == "1");
        Assert.True(ProviderOf(root).Status.Revision > revision);
    }

    [Fact]
    public async Task A_transaction_is_one_reload()
    {
        (string, string)[] Ten(string value) => [.. Enumerable.Range(0, 10).Select(i => ($"k{i}", value))];
        await PutTogetherAsync(Ten("0"));
        IConfigurationRoot root = Follow();
        ConcurrentQueue<string> seen = Record(root, () => string.Join(",", Enumerable.Range(0, 10).Select(i => root[$"k{i}"])));

        await PutTogetherAsync(Ten("1"));
        await UntilAsync(() => !seen.IsEmpty);
        await PutTogetherAsync(Ten("2"));

        await UntilAsync(() => root["k9"] == "2");
        await UntilAsync(() => seen.Count == 2);
        Assert.Equal(["1,1,1,1,1,1,1,1,1,1", "2,2,2,2,2,2,2,2,2,2"], seen);
    }

    /// <summary>Method: one transaction changes a setting in each layer, and removes the last one's.</summary>
    [Fact]
    public async Task Layers_override_each_other_and_change_together()
    {
        await PutTogetherAsync(
            ("common/Color", "blue"), ("common/Size", "1"), ("common/Name", "all"), ("Staging/Size", "2"), ("Staging/Name", "staged"), ("orders/Name", "mine"),
            ("Production/Size", "3"), ("stock/Name", "theirs"));
        var environment = new HostingEnvironment { EnvironmentName = "Staging", ApplicationName = "orders" };
        IConfigurationRoot root = new ConfigurationBuilder().AddEtcd(Url, Prefix, environment, reloadOnChange: true).Build();
        await using EtcdConfigurationProvider provider = ProviderOf(root);
        string Read() => $"{root["Color"]} {root["Size"]} {root["Name"]}";
        ConcurrentQueue<string> seen = Record(root, Read);
        Assert.Equal("blue 2 mine", Read());
        Assert.Equal(3, root.AsEnumerable().Count());

        await Client.Kv.CommitAsync(
            new EtcdTxn().Then(EtcdOp.Put(Prefix + "common/Color", "red"), EtcdOp.Put(Prefix + "Staging/Size", "4"), EtcdOp.Delete(Prefix + "orders/Name")),
            null,
            Token);
        await UntilAsync(() => !seen.IsEmpty);
        await PutAsync("Staging/Name", "last");

        await UntilAsync(() => seen.Count == 2);
        Assert.Equal(["red 4 staged", "red 4 last"], seen);

        await PutTogetherAsync(("orders/Name", "mine"), ("orders@Staging/Name", "mine here"), ("orders@Production/Size", "5"), ("orders/Staging/Color", "pink"));
        await UntilAsync(() => Read() == "red 4 mine here" && root["Staging:Color"] == "pink");
    }

    /// <summary>Etcd before 3.4.25 and 3.5.8 may say that all was told when it has still something to send.</summary>
    [Fact]
    public async Task An_event_after_an_early_progress_notification_is_applied()
    {
        await PutAsync("n", "0");
        EtcdClient client = NewClient();
        IEtcdWatch watch = InterceptingProxy.Create<IEtcdWatch>(client.Watch, (name, _, go) =>
            name == nameof(IEtcdWatch.WatchAsync) ? ProgressFirstAsync((IAsyncEnumerable<EtcdWatchBatch>)go()!) : go());
        IConfigurationRoot root = Follow(source =>
        {
            source.ConnectionString = null;
            source.ClientFactory = _ => InterceptingProxy.Create<IEtcdClient>(client, (name, _, go) => name == "get_Watch" ? watch : go());
        });

        await PutAsync("n", "1");

        await UntilAsync(() => root["n"] == "1");

        async IAsyncEnumerable<EtcdWatchBatch> ProgressFirstAsync(IAsyncEnumerable<EtcdWatchBatch> batches)
        {
            var held = new List<EtcdWatchBatch>();
            await foreach (EtcdWatchBatch batch in batches)
            {
                if (batch.Kind == EtcdWatchBatchKind.Events)
                {
                    held.Add(batch);
                    await client.Watch.RequestProgressAsync(Token);
                    continue;
                }

                yield return batch;
                foreach (EtcdWatchBatch late in held)
                    yield return late;

                held.Clear();
            }
        }
    }

    [Fact]
    public async Task A_write_that_changes_no_setting_signals_no_reload()
    {
        await PutAsync("Color", "blue");
        IConfigurationRoot root = Follow();
        ConcurrentQueue<string?> seen = Record(root, () => root["Color"]);

        await PutAsync("Color", "blue");
        await PutAsync("Color", "red");

        await UntilAsync(() => !seen.IsEmpty);
        Assert.Equal(["red"], seen);
    }

    [Fact]
    public async Task Without_reload_on_change_settings_stay_until_they_are_read_again()
    {
        await PutAsync("Color", "blue");
        IConfigurationRoot root = Build(source => source.AddPrefix(Prefix));
        await PutAsync("Color", "red");

        Assert.Equal("blue", root["Color"]);
        Assert.True(await ProviderOf(root).ReloadAsync(Token));
        Assert.Equal("red", root["Color"]);

        await PutAsync("Color", "white");
        root.Reload();
        Assert.Equal("white", root["Color"]);
    }

    [Fact]
    public async Task Options_monitors_have_the_new_values()
    {
        await PutAsync("Paint/Color", "blue");
        IConfigurationRoot root = Follow();
        await using ServiceProvider services = new ServiceCollection().Configure<Paint>(root.GetSection("Paint")).BuildServiceProvider();
        IOptionsMonitor<Paint> monitor = services.GetRequiredService<IOptionsMonitor<Paint>>();
        Assert.Equal("blue", monitor.CurrentValue.Color);

        await PutAsync("Paint/Color", "red");

        await UntilAsync(() => monitor.CurrentValue.Color == "red");
    }

    [Fact]
    public async Task A_listener_that_fails_or_reads_again_does_not_stop_the_next_change()
    {
        await PutAsync("n", "0");
        var log = new FakeLogCollector();
        IConfigurationRoot root = Follow(source => source.LoggerFactory = log.Factory);
        using IDisposable failing = root.GetReloadToken().RegisterChangeCallback(_ => throw new InvalidTimeZoneException("mine"), null);
        Record(root, () =>
        {
            ProviderOf(root).Load();
            return ProviderOf(root).ReloadAsync(Token).IsCompleted;
        });

        await PutAsync("n", "1");
        await UntilAsync(() => root["n"] == "1");
        await PutAsync("n", "2");
        await UntilAsync(() => root["n"] == "2");

        Assert.Contains(log.GetSnapshot(), record => record.Exception?.GetBaseException() is InvalidTimeZoneException);
    }

    [Fact]
    public async Task Failure_and_name_mapping_callbacks_may_call_Load()
    {
        await PutAsync("a", "1");
        EtcdConfigurationProvider? own = null;
        bool isFailing = false;
        int told = 0;
        IConfigurationRoot root = Build(source =>
        {
            source.AddPrefix(Prefix, EtcdValueFormat.Json);
            source.OnLoadException = context =>
            {
                context.Provider.Load();
                told++;
            };
            source.MapName = name =>
            {
                own?.Load();
                return name;
            };
        });
        own = ProviderOf(root);
        Assert.True(await InTimeAsync(own.ReloadAsync(Token)));

        await PutAsync("a", "{");
        isFailing = !await InTimeAsync(own.ReloadAsync(Token));

        Assert.Equal((true, 1, "1"), (isFailing, told, root["a"]));

        static Task<bool> InTimeAsync(Task<bool> load) => load.WaitAsync(Patience, Token);
    }

    [Fact]
    public async Task A_bad_value_keeps_the_last_good_settings_until_it_is_fixed()
    {
        await PutTogetherAsync(("a", "1"), ("b", "1"));
        var told = new ConcurrentQueue<EtcdLoadExceptionContext>();
        IConfigurationRoot root = Build(source =>
        {
            source.AddPrefix(Prefix, EtcdValueFormat.Json);
            source.ReloadOnChange = true;
            source.OnLoadException = told.Enqueue;
        });
        ConcurrentQueue<string?> seen = Record(root, () => root["a"]);

        await PutTogetherAsync(("a", "2"), ("b", "{ not json"));
        await UntilAsync(() => ProviderOf(root).Status.Problem is not null);
        Assert.Equal(("1", "1"), (root["a"], root["b"]));
        Assert.True(told.TryPeek(out EtcdLoadExceptionContext? context));
        Assert.True(context.IsReload);
        Assert.Equal(Prefix + "b", Assert.IsType<EtcdConfigurationException>(context.Exception).Key);
        Assert.Same(context.Exception, ProviderOf(root).Status.Problem);
        Assert.False(await ProviderOf(root).ReloadAsync(Token));

        await PutAsync("b", "3");
        // The settings are there before anybody is told of them.
        await UntilAsync(() => !seen.IsEmpty);
        Assert.Equal(("2", "3"), (root["a"], root["b"]));
        Assert.Null(ProviderOf(root).Status.Problem);
        Assert.Equal(["2"], seen);
    }

    /// <summary>What is valid and says nothing of settings must not remove those that are there. Only an empty object does.</summary>
    [Theory]
    [InlineData(EtcdValueFormat.Json, "null", "[]", "42", "\"a text\"", "true", "")]
    [InlineData(EtcdValueFormat.Yaml, "null", "[]", "42", "a text", "- 1", "", "\n")]
    public async Task A_document_that_is_no_object_leaves_the_settings(EtcdValueFormat format, params string[] wrong)
    {
        await PutAsync("app", """{ "Color": "blue", "Size": 1 }""");
        var told = new ConcurrentQueue<EtcdLoadExceptionContext>();
        IConfigurationRoot root = Build(source =>
        {
            source.AddKey(Prefix + "app", format);
            source.ReloadOnChange = true;
            source.OnLoadException = told.Enqueue;
        });

        for (int i = 0; i < wrong.Length; i++)
        {
            await PutAsync("app", wrong[i]);
            await UntilAsync(() => told.Count == i + 1);
            Assert.Equal(("blue", "1"), (root["Color"], root["Size"]));
        }

        Assert.All(told, context => Assert.Equal(Prefix + "app", Assert.IsType<EtcdConfigurationException>(context.Exception).Key));
        Assert.Contains($"'{Prefix}app'", told.First().Exception.Message, StringComparison.Ordinal);
        Assert.EndsWith("it is null, but an object with settings is expected, or {} for none.", told.First().Exception.Message, StringComparison.Ordinal);

        await PutAsync("app", "{}");
        await UntilAsync(() => !root.AsEnumerable().Any());
        Assert.Equal(wrong.Length, told.Count);
    }

    /// <summary>
    /// Method: a writer changes ten keys in each transaction, five of them in another prefix; readers of all kinds check that the ten are the
    /// same. Prefixes that lie apart have watches of their own, those in one folder share one.
    /// </summary>
    [Theory]
    [InlineData("one/", "two/")]
    [InlineData("", "two/")]
    [Trait("Category", "CI")]
    public async Task No_mixture_of_two_revisions_is_ever_seen(string first, string second)
    {
        const int Transactions = 300;
        string[] keys = [.. Enumerable.Range(0, 10).Select(i => $"{(i % 2 == 0 ? first : second)}k{i}")];
        Task Write(int n) => PutTogetherAsync([.. keys.Select(key => (key, $"{n}"))]);
        await Write(0);
        IConfigurationRoot root = Build(source =>
        {
            source.AddPrefix(Prefix + first).AddPrefix(Prefix + second);
            source.ReloadOnChange = true;
        });
        string[] Values(IConfiguration c) => [.. Enumerable.Range(0, 10).Select(i => c[$"k{i}"]!)];
        var mixtures = new ConcurrentQueue<string>();
        void Check(string[] values)
        {
            if (values.Distinct().Count() != 1)
                mixtures.Enqueue(string.Join(",", values));
        }

        ConcurrentQueue<int> told = Record(root, () =>
        {
            string[] values = Values(root);
            Check(values);
            return int.Parse(values[0], System.Globalization.CultureInfo.InvariantCulture);
        });
        await using ServiceProvider services = new ServiceCollection().Configure<Ten>(root).BuildServiceProvider();
        IOptionsMonitor<Ten> monitor = services.GetRequiredService<IOptionsMonitor<Ten>>();
        Check(monitor.CurrentValue.All);
        long reads = 0;
        using var writing = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var reader = Task.Run(
            () =>
            {
                do
                {
                    Check(monitor.CurrentValue.All);
                    Check(root.ReadAtOneRevision(Values));
                    reads++;
                }
                while (!writing.IsCancellationRequested);
            },
            Token);

        for (int n = 1; n <= Transactions; n++)
            await Write(n);

        await UntilAsync(() => told.LastOrDefault() == Transactions);
        await writing.CancelAsync();
        await reader;
        Assert.Empty(mixtures);
        Assert.True(reads > 0);
        Assert.Equal(told.Order().Distinct(), told);
    }

    [Fact]
    public async Task A_disposed_provider_neither_reloads_nor_signals()
    {
        await PutAsync("Color", "blue");
        IConfigurationRoot root = Follow();
        ConcurrentQueue<string?> seen = Record(root, () => root["Color"]);
        EtcdConfigurationProvider provider = ProviderOf(root);

        await provider.DisposeAsync();
        await PutAsync("Color", "red");

        Assert.Equal("blue", root["Color"]);
        Assert.Empty(seen);
        Assert.Throws<ObjectDisposedException>(provider.Load);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => provider.ReloadAsync(Token));
    }

    private sealed class Paint
    {
        public string? Color { get; set; }
    }

    private sealed class Ten
    {
        public string? K0 { get; set; }

        public string? K1 { get; set; }

        public string? K2 { get; set; }

        public string? K3 { get; set; }

        public string? K4 { get; set; }

        public string? K5 { get; set; }

        public string? K6 { get; set; }

        public string? K7 { get; set; }

        public string? K8 { get; set; }

        public string? K9 { get; set; }

        public string[] All => [K0!, K1!, K2!, K3!, K4!, K5!, K6!, K7!, K8!, K9!];
    }
}
