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

namespace Etcd.Configuration.Tests;

/// <summary>Goal: a value that fails the application's options reaches neither the application nor the last known good file.</summary>
public sealed class ValidationTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    private readonly string _folder = Directory.CreateTempSubdirectory("etcd-valid-").FullName;
    private readonly FakeLogCollector _log = new();
    private Exception? _original;

    public enum Setup
    {
        Hosting,
        OneLine,
        None,
        HostingOnly,
    }

    protected override string Url => etcd.Url;

    private string GoodFile => Path.Combine(_folder, "settings.json");

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData(Setup.Hosting, "Shop/Limit", "-500", "between 1 and 100")]
    [InlineData(Setup.OneLine, "Shop/Limit", "-500", "between 1 and 100")]
    [InlineData(Setup.Hosting, "Shop/Limit", "hunter2", "System.Int32")]
    [InlineData(Setup.Hosting, "Shop/Limit", "qq", "System.Int32")]
    [InlineData(Setup.Hosting, "Shop/Name", "two words", "ShopOptions.Validate failed")]
    [InlineData(Setup.Hosting, "Outlet/Limit", "-500", "too low")]
    [InlineData(Setup.Hosting, "Logging/LogLevel/Default", "Verbose", "LoggerFilterOptions")]
    public async Task An_invalid_revision_is_rejected_by_running_and_starting_instances(Setup setup, string key, string value, string rule)
    {
        await PutTogetherAsync(("Shop/Limit", "100"), ("Shop/Name", "old"), ("Color", "blue"));
        WebApplication running = Start(setup);
        ConcurrentQueue<string?> seen = Record(running.Configuration, () => running.Configuration["Color"]);

        await PutTogetherAsync((key, value), ("Color", "red"));
        await UntilAsync(() => StatusOf(running).Problem is not null);
        await PutAsync("Later", "change");
        WebApplication started = Start(setup, hasFile: false);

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

    [Theory]
    [InlineData(Setup.Hosting)]
    [InlineData(Setup.OneLine)]
    public async Task After_compaction_an_instance_starts_from_its_file_or_not_at_all(Setup setup)
    {
        await PutAsync("Shop/Limit", "5");
        await Start(setup).DisposeAsync();
        await Client.Kv.CompactAsync(await PutAsync("Shop/Limit", "500"), cancellationToken: Token);

        Assert.Equal(5, OptionsOf(Start(setup)).Limit);
        Assert.Equal(EtcdConfigurationOrigin.LastKnownGoodFile, StatusOf(Start(setup)).Origin);
        Assert.Equal(Prefix + "Shop/Limit", Assert.Throws<EtcdConfigurationException>(() => Start(setup, hasFile: false)).Key);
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
    [InlineData(Setup.None, "500", typeof(OptionsValidationException))]
    [InlineData(Setup.HostingOnly, "hunter2", typeof(InvalidOperationException))]
    public async Task Without_validation_a_revision_that_made_the_options_throw_is_not_saved(Setup setup, string value, Type failure)
    {
        await PutAsync("Shop/Limit", "5");
        WebApplication running = Start(setup);
        Assert.Equal(5, OptionsOf(running).Limit);

        await PutAsync("Shop/Limit", value);
        await running.Configuration.GetEtcdProviders().Single().ReloadAsync(Token);
        Assert.Equal(Prefix + "Shop/Limit", Assert.IsType<EtcdConfigurationException>(StatusOf(running).Problem).Key);
        Assert.Contains("\"Shop:Limit\":\"5\"", await File.ReadAllTextAsync(GoodFile, Token), StringComparison.Ordinal);

        WebApplication restarted = Start(setup);
        Assert.Contains("Limit", Assert.Throws(failure, () => OptionsOf(restarted)).Message, StringComparison.Ordinal);
        Assert.Contains("\"Shop:Limit\":\"5\"", await File.ReadAllTextAsync(GoodFile, Token), StringComparison.Ordinal);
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

    [Theory]
    [InlineData(Setup.None)]
    [InlineData(Setup.HostingOnly)]
    public async Task Without_validation_options_that_are_not_yet_resolved_protect_only_the_file(Setup setup)
    {
        await PutAsync("Shop/Limit", "5");
        WebApplication running = Start(setup);

        await ChangeAsync(running, ("Shop/Limit", "500"));
        await ChangeAsync(running, ("Color", "red"));

        AssertSaved("Shop:Limit", "5");
        Assert.All([running, Start(setup)], app => Assert.Equal(("500", null), (app.Configuration["Shop:Limit"], StatusOf(app).Problem)));
        AssertSaved("Shop:Limit", "5");
        await ChangeAsync(running, ("Shop/Limit", "6"));
        AssertSaved("Shop:Limit", "6");
    }

    [Theory]
    [InlineData(Setup.None)]
    [InlineData(Setup.HostingOnly)]
    public async Task Without_validation_options_that_always_fail_affect_nothing(Setup setup)
    {
        await PutAsync("Shop/Limit", "5");
        WebApplication app = Start(setup, builder => builder.Services.AddOptions<ShopOptions>().Validate(_ => false));

        await ChangeAsync(app, ("Shop/Limit", "6"));

        Assert.Equal("6", app.Configuration["Shop:Limit"]);
        AssertSaved("Shop:Limit", "6");
    }

    [Fact]
    public async Task A_callback_based_host_protects_its_file()
    {
        await PutAsync("Shop/Limit", "5");
        using IHost host = new HostBuilder()
            .ConfigureAppConfiguration(configuration => configuration.AddEtcd(source =>
                (source.AddPrefix(Prefix).ConnectionString, source.LastKnownGoodFile) = (Url, GoodFile)))
            .ConfigureServices(s => s.AddEtcdConfiguration().AddOptions<ShopOptions>().BindConfiguration("Shop").ValidateDataAnnotations())
            .Build();

        await ChangeAsync(host, ("Shop/Limit", "500"));

        AssertSaved("Shop:Limit", "5");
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

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ValidateOnStart_works_and_only_an_asynchronous_validator_causes_a_warning(bool isAsync)
    {
        await PutAsync("Shop/Limit", "5");
        WebApplication app = Start(configure: builder =>
        {
            builder.Configuration["urls"] = "http://127.0.0.1:0";
            builder.Services.AddSingleton<ILoggerFactory>(_log.Factory).AddOptions<ShopOptions>().ValidateOnStart();
            if (isAsync)
                builder.Services.AddSingleton<IValidateOptions<ShopOptions>>(new AsyncValidator());
        });

        await app.StartAsync(Token);
        await app.StopAsync(Token);

        Assert.Equal(isAsync ? 1 : 0, _log.Messages.Count(static m => m.StartsWith("ShopOptions has an asynchronous validator", StringComparison.Ordinal)));
    }

    /// <summary>Stands in for .NET 11's interface of this name.</summary>
    private interface IAsyncValidateOptions<T> : IValidateOptions<T>
        where T : class;

    private sealed class AsyncValidator : IAsyncValidateOptions<ShopOptions>
    {
        public ValidateOptionsResult Validate(string? name, ShopOptions options) => ValidateOptionsResult.Skip;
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

    private WebApplication Start(Setup setup = Setup.Hosting, Action<WebApplicationBuilder>? configure = null, bool hasFile = true)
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
        if (setup is Setup.Hosting or Setup.HostingOnly)
            builder.AddEtcdConfiguration("etcd", null, Connect);
        else
            builder.Configuration.AddEtcd(Connect);
        if (setup == Setup.OneLine)
            builder.Services.AddHealthChecks().AddEtcdConfiguration();
        if (setup is Setup.Hosting or Setup.OneLine)
            builder.Services.ValidateEtcdConfiguration();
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
