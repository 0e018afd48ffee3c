using System.Collections.Concurrent;
using System.ComponentModel.DataAnnotations;
using Etcd.Client;
using Etcd.Configuration.Tests.Suites;
using Etcd.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Tests.Validation;

/// <summary>Goal: a value that fails the application's options reaches neither the application nor the last known good file.</summary>
public sealed class ValidationTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    private readonly string _folder = Directory.CreateTempSubdirectory("etcd-valid-").FullName;
    private readonly FakeLogCollector _log = new();
    private Exception? _original;

    protected override string Url => etcd.Url;

    private string GoodFile => Path.Combine(_folder, "settings.json");

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData("Shop/Limit", "-500", "between 1 and 100")]
    [InlineData("Shop/Limit", "hunter2", "System.Int32")]
    [InlineData("Shop/Limit", "qq", "System.Int32")]
    [InlineData("Shop/Name", "two words", "ShopOptions.Validate failed")]
    [InlineData("Outlet/Limit", "-500", "too low")]
    [InlineData("Logging/LogLevel/Default", "Verbose", "LoggerFilterOptions")]
    public async Task An_invalid_revision_is_rejected_by_running_and_starting_instances(string key, string value, string rule)
    {
        await PutTogetherAsync(("Shop/Limit", "100"), ("Shop/Name", "old"), ("Color", "blue"));
        WebApplication running = Start();
        ConcurrentQueue<string?> seen = Record(running.Configuration, () => running.Configuration["Color"]);

        await PutTogetherAsync((key, value), ("Color", "red"));
        await UntilAsync(() => StatusOf(running).Problem is not null);
        await PutAsync("Later", "change");
        WebApplication started = Start(hasFile: false);

        foreach (WebApplication app in new[] { running, started })
        {
            Assert.Equal((100, "old", "blue"), (OptionsOf(app).Limit, OptionsOf(app).Name, app.Configuration["Color"]));
            HealthReport health = await app.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token);
            HealthReportEntry entry = Assert.Single(health.Entries.Values);
            Assert.Equal(HealthStatus.Degraded, entry.Status);
            Assert.Contains($"'{Prefix}{key}' is not valid", entry.Description, StringComparison.Ordinal);
            Assert.Contains(rule, entry.Description, StringComparison.Ordinal);
            Assert.DoesNotContain(value, $"{entry.Description} {entry.Exception}", StringComparison.Ordinal);
        }

        Assert.Empty(seen);
        Assert.DoesNotContain(value, string.Concat(_log.GetSnapshot().Select(r => r.Message + r.Exception)), StringComparison.Ordinal);
        Assert.DoesNotContain(value, await File.ReadAllTextAsync(GoodFile, Token), StringComparison.Ordinal);

        await Client.Kv.DeleteAsync(Prefix + key, Token);
        await UntilAsync(() => running.Configuration["Color"] == "red" && started.Configuration["Color"] == "red");
        Assert.Null(StatusOf(started).Problem);
    }

    [Fact]
    public async Task Other_threads_do_not_see_a_revision_while_it_is_validated()
    {
        await PutAsync("Shop/Limit", "5");
        var seen = new ConcurrentQueue<(int Validated, string? Visible)>();
        WebApplication app = Start(configure: builder => builder.Services.PostConfigure<ShopOptions>(options =>
        {
            var reader = new Thread(() => seen.Enqueue((options.Limit, builder.Configuration["Shop:Limit"])));
            reader.Start();
            reader.Join();
        }));

        await PutAsync("Shop/Limit", "500");
        await UntilAsync(() => StatusOf(app).Problem is not null);

        Assert.Contains((500, "5"), seen);
    }

    [Fact]
    public async Task A_validator_may_use_a_service_that_is_only_asynchronously_disposable()
    {
        await PutAsync("Shop/Limit", "5");
        await using var service = new AsyncService();
        WebApplication app = Start(configure: builder =>
            builder.Services.AddTransient(_ => service).AddOptions<ShopOptions>().Validate<AsyncService>((_, _) => true));
        Assert.True(service.IsDisposed);

        await PutAsync("Shop/Limit", "6");

        await UntilAsync(() => OptionsOf(app).Limit == 6);
    }

    [Fact]
    public async Task Validating_a_change_does_not_wait_for_another_thread()
    {
        await PutAsync("Shop/Limit", "5");
        ThreadWitness? disposed = null;
        WebApplication app = Start(configure: builder => builder.Services
            .AddTransient(_ => new ThreadWitness(witness => disposed = witness)).AddOptions<ShopOptions>().Validate<ThreadWitness>((_, _) => true));

        await PutAsync("Shop/Limit", "6");

        await UntilAsync(() => OptionsOf(app).Limit == 6);
        Assert.True(disposed!.StayedOnThread);
    }

    [Fact]
    public async Task Deleting_a_required_setting_is_rejected()
    {
        static void Require(WebApplicationBuilder builder) => builder.Services.AddOptions<ShopOptions>().Validate(o => o.Hosts.Count != 0);
        await PutAsync("Shop/Hosts/0", "a");
        await PutAsync("Shop/Limit", "5");
        WebApplication running = Start(configure: Require);
        await PutAsync("Shop/Hosts/0", "b");

        await Client.Kv.DeleteAsync(Prefix + "Shop/Hosts/0", Token);
        await Client.Kv.PutAsync("unrelated", "", null, Token);
        await UntilAsync(() => StatusOf(running).Problem is not null);

        Assert.Equal(Prefix + "Shop/Hosts/0", Assert.IsType<EtcdConfigurationException>(StatusOf(running).Problem).Key);
        Assert.Equal(["b"], OptionsOf(running).Hosts);
        Assert.Equal(["b"], OptionsOf(Start(configure: Require, hasFile: false)).Hosts);
    }

    [Fact]
    public async Task After_compaction_an_instance_starts_from_its_file_or_not_at_all()
    {
        await PutAsync("Shop/Limit", "5");
        await Start().DisposeAsync();
        await Client.Kv.CompactAsync(await PutAsync("Shop/Limit", "500"), cancellationToken: Token);

        Assert.Equal(5, OptionsOf(Start()).Limit);
        Assert.Equal(EtcdConfigurationOrigin.LastKnownGoodFile, StatusOf(Start()).Origin);
        Assert.Equal(Prefix + "Shop/Limit", Assert.Throws<EtcdConfigurationException>(() => Start(hasFile: false)).Key);
    }

    [Fact]
    public async Task History_is_preferred_to_an_older_file()
    {
        await PutAsync("Shop/Limit", "5");
        await Start().Configuration.GetEtcdProviders().Single().DisposeAsync();
        await PutAsync("Shop/Limit", "6");
        await PutAsync("Shop/Limit", "500");

        Assert.Equal(6, OptionsOf(Start()).Limit);
    }

    [Fact]
    public async Task If_the_very_first_value_is_invalid_an_instance_starts_with_its_defaults()
    {
        await PutAsync("Shop/Limit", "500");

        Assert.Equal(1, OptionsOf(Start()).Limit);
    }

    [Fact]
    public async Task Overridden_values_and_options_that_always_fail_block_nothing()
    {
        WebApplication app = Start(configure: builder =>
        {
            builder.Configuration.AddCommandLine(["--Shop:Limit=7"]);
            builder.Services.AddOptions<List<int>>().BindConfiguration("Unused").Validate(_ => false);
        });

        await PutTogetherAsync(("Shop/Limit", "500"), ("Shop/Name", "new"));

        await UntilAsync(() => OptionsOf(app) is { Limit: 7, Name: "new" });
        Assert.Null(StatusOf(app).Problem);
    }

    [Theory]
    [InlineData("500")]
    [InlineData("hunter2")]
    public async Task A_plain_provider_does_not_save_a_revision_that_made_the_options_throw(string value)
    {
        await PutAsync("Shop/Limit", "5");
        WebApplication running = Start(isRegistered: false);
        Assert.Equal(5, OptionsOf(running).Limit);

        await ChangeAsync(running, ("Shop/Limit", value));

        Assert.Equal(Prefix + "Shop/Limit", Assert.IsType<EtcdConfigurationException>(StatusOf(running).Problem).Key);
        AssertSaved("Shop:Limit", "5");
    }

    [Fact]
    public async Task A_message_that_a_validator_composes_reaches_only_the_callback()
    {
        WebApplication app = Start(configure: builder =>
        {
            builder.Configuration.AddCommandLine(["--Vault=swordfish"]);
            builder.Services.AddSingleton<IValidateOptions<ShopOptions>, QuotingValidator>();
        });

        await ChangeAsync(app, ("Shop/Name", "hunter2"));

        Assert.DoesNotMatch("hunter|swordfish", StatusOf(app).Problem + string.Concat(_log.GetSnapshot().Select(r => r.Message + r.Exception)));
        Assert.Contains(nameof(QuotingValidator), StatusOf(app).Problem?.Message, StringComparison.Ordinal);
        Assert.Equal("hunter does not match swordfish", _original?.Message);
    }

    [Fact]
    public async Task An_unrelated_listener_that_throws_does_not_prevent_saving()
    {
        WebApplication app = Start();
        Record<int>(app.Configuration, () => throw new IOException());

        await ChangeAsync(app, ("Shop/Limit", "6"));

        AssertSaved("Shop:Limit", "6");
    }

    [Fact]
    public async Task The_classic_builder_validates_with_one_call()
    {
        await PutAsync("Shop/Limit", "5");
        using IHost host = new HostBuilder()
            .ConfigureAppConfiguration(configuration => configuration.AddInMemoryCollection([new("ConnectionStrings:etcd", Url)]))
            .AddEtcdConfiguration("etcd", settings => (settings.Prefixes, settings.LastKnownGoodFile, settings.LoadTimeout) = ([Prefix], GoodFile, Patience))
            .ConfigureServices(static s => s.AddOptions<ShopOptions>().BindConfiguration("Shop").ValidateDataAnnotations())
            .Build();

        await ChangeAsync(host, ("Shop/Limit", "500"));

        Assert.Equal("5", host.Services.GetRequiredService<IConfiguration>()["Shop:Limit"]);
        Assert.Equal(HealthStatus.Degraded, (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token)).Status);
        AssertSaved("Shop:Limit", "5");
    }

    [Fact]
    public void Asking_a_plain_provider_for_validation_or_reports_fails_with_the_line_to_add()
    {
        string line = $$"""builder.AddEtcdConfiguration("etcd", settings => { settings.Prefixes = ["{{Prefix}}"];""";

        Assert.Contains(line + " });", Assert.Throws<InvalidOperationException>(
            () => Start(static builder => builder.Services.ValidateEtcdConfiguration(), isRegistered: false)).Message, StringComparison.Ordinal);
        Assert.Contains(line + " settings.ReportStatus = true;", Assert.Throws<InvalidOperationException>(() => new ConfigurationBuilder()
            .AddEtcd(source => (source.AddPrefix(Prefix).ConnectionString, source.ReportAs) = (Url, "shop")).Build()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Options_are_bound_at_one_revision_although_a_change_arrives_meanwhile()
    {
        await PutTogetherAsync(("User", "ann"), ("Password", "ann's"));
        Action? meanwhile = null;
        WebApplication app = Start(builder => builder.Services.Configure<List<string?>>(login =>
        {
            login.Add(builder.Configuration["User"]);
            Interlocked.Exchange(ref meanwhile, null)?.Invoke();
            login.Add(builder.Configuration["Password"]);
        }));
        meanwhile = () => Task.Run(() => ChangeAsync(app, ("User", "bob"), ("Password", "bob's"))).Wait();

        Assert.Equal(["ann", "ann's"], Request());
        Assert.Equal(["bob", "bob's"], Request());

        List<string?> Request()
        {
            using IServiceScope scope = app.Services.CreateScope();
            return scope.ServiceProvider.GetRequiredService<IOptionsSnapshot<List<string?>>>().Value;
        }
    }

    [Fact]
    public async Task Options_that_a_validator_reads_do_not_keep_rejected_values()
    {
        static void Compare(WebApplicationBuilder builder) => builder.Services.Configure<List<string>>(builder.Configuration.GetSection("Banned"))
            .AddOptions<ShopOptions>().Validate<IOptions<List<string>>, IOptionsMonitor<List<string>>>(
                (shop, once, live) => shop.Name.Length == 0 || !once.Value.Intersect(live.CurrentValue).Contains(shop.Name), "is banned");
        static void ReadInConstructor(WebApplicationBuilder builder) => builder.Services
            .AddSingleton(services => Tuple.Create(services.GetRequiredService<IOptions<List<string>>>().Value))
            .Configure<List<string>>(builder.Configuration.GetSection("Banned"))
            .AddOptions<ShopOptions>().Validate<Tuple<List<string>>>((shop, _) => shop.Name.Length == 0, "is banned");
        await PutAsync("Banned/0", "old");
        WebApplication running = Start(configure: Compare);

        await ChangeAsync(running, ("Banned/0", "new"), ("Shop/Name", "new"));

        foreach (WebApplication app in new[] { running, Start(configure: Compare), Start(configure: ReadInConstructor) })
        {
            Assert.Equal(["old"], app.Services.GetRequiredService<IOptions<List<string>>>().Value);
            Assert.Equal(["old"], app.Services.GetRequiredService<IOptionsMonitor<List<string>>>().CurrentValue);
            Assert.EndsWith("is banned", StatusOf(app).Problem?.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task An_asynchronous_validator_runs_at_the_start_and_rejects_a_change()
    {
        await PutAsync("Shop/Limit", "5");
        WebApplication app = Start(builder =>
        {
            builder.Configuration["urls"] = "http://127.0.0.1:0";
            builder.Services.AddOptions<ShopOptions>().ValidateOnStart().Validate(IsOddAsync, "must be odd");
        });
        await app.StartAsync(Token);

        await ChangeAsync(app, ("Shop/Limit", "6"));

        Assert.EndsWith("must be odd", StatusOf(app).Problem?.Message, StringComparison.Ordinal);
        Assert.Equal(5, app.Services.GetRequiredService<IOptions<ShopOptions>>().Value.Limit);
        await ChangeAsync(app, ("Shop/Limit", "7"));
        Assert.Equal(7, OptionsOf(app).Limit);
        await app.StopAsync(Token);

        static async Task<bool> IsOddAsync(ShopOptions shop, CancellationToken cancellation)
        {
            await Task.Yield();
            return shop.Limit % 2 == 1;
        }
    }

    private static ShopOptions OptionsOf(WebApplication app) => app.Services.GetRequiredService<IOptionsMonitor<ShopOptions>>().CurrentValue;

    private async Task ChangeAsync(IHost app, params (string Key, string Value)[] pairs)
    {
        await PutTogetherAsync(pairs);
        await app.Services.GetRequiredService<IConfiguration>().GetEtcdProviders().Single().ReloadAsync(Token);
    }

    private void AssertSaved(string name, string value) =>
        Assert.Contains($"\"{name}\":\"{value}\"", File.ReadAllText(GoodFile), StringComparison.Ordinal);

    private static EtcdConfigurationStatus StatusOf(WebApplication app) => app.Configuration.GetEtcdProviders().Single().Status;

    private WebApplication Start(Action<WebApplicationBuilder>? configure = null, bool hasFile = true, bool isRegistered = true)
    {
        void Connect(EtcdConfigurationSource source)
        {
            source.ConnectionString = Url;
            source.Selections = [EtcdKeySelection.Prefix(Prefix)];
            source.ReloadOnChange = true;
            source.LoadTimeout = Patience;
            source.LoggerFactory = _log.Factory;
            source.OnLoadException = context => _original = context.OptionsException;
            source.LastKnownGoodFile = hasFile ? GoodFile : null;
        }

        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--hostBuilder:reloadConfigOnChange=false"]);
        builder.Logging.ClearProviders();
        builder.Services.AddOptions<ShopOptions>().BindConfiguration("Shop").ValidateDataAnnotations();
        if (isRegistered)
            builder.AddEtcdConfiguration("etcd", null, Connect);
        else
            builder.Configuration.AddEtcd(Connect);
        builder.Services.AddOptions<ShopOptions>("outlet").BindConfiguration("Outlet").Validate(options => options.Limit > 0, "too low");
        configure?.Invoke(builder);
        Keep(builder.Configuration.GetEtcdProviders().Single());
        return Keep(builder.Build());
    }

    private sealed class QuotingValidator(IConfiguration configuration) : IValidateOptions<ShopOptions>
    {
        public ValidateOptionsResult Validate(string? name, ShopOptions options) => options.Name.Length == 0
            ? ValidateOptionsResult.Success
            : ValidateOptionsResult.Fail($"{options.Name[..6]} does not match {configuration["Vault"]}");
    }

    private sealed class ThreadWitness(Action<ThreadWitness> disposed) : IDisposable
    {
        private readonly int _thread = Environment.CurrentManagedThreadId;

        public bool StayedOnThread { get; private set; }

        public void Dispose()
        {
            StayedOnThread = _thread == Environment.CurrentManagedThreadId;
            disposed(this);
        }
    }

    private sealed class AsyncService : IAsyncDisposable
    {
        public bool IsDisposed { get; private set; }

        public async ValueTask DisposeAsync()
        {
            await Task.Yield();
            IsDisposed = true;
        }
    }

    public sealed class ShopOptions : IValidatableObject
    {
        [Range(1, 100)]
        public int Limit { get; set; } = 1;

        public string Name { get; set; } = "";

        public IList<string> Hosts { get; } = [];

        public IEnumerable<ValidationResult> Validate(ValidationContext validationContext) =>
            Name.Contains(' ', StringComparison.Ordinal) ? [new($"{Name} has a space")] : [];
    }
}
