using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.FeatureManagement;

namespace Etcd.Configuration.Tests.Validation;

/// <summary>Goal: mistakes that no options validator sees reject a change, but never keep an application from starting.</summary>
public sealed class AdvisoryRuleTests(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    private const int StartsInSpiteOf = 18;

    [Theory]
    [InlineData("""{"EnabledFor":[{"Name":"Percentge"}]}""", "'Beta' uses the filter 'Percentge'")]
    [InlineData("""{"enabled":true,"conditions":{"client_filters":[{"name":"Other.Percentage"}]}}""", "the filter 'Other.Percentage'")]
    [InlineData("""{"EnabledFor":[{"Name":"Percentage","Parameters":{"Vlaue":5}}]}""", "a Value from 0 to 100")]
    [InlineData("""{"EnabledFor":[{"Name":"TimeWindow","Parameters":{"Start":"soon"}}]}""", "parameters that the filter 'TimeWindow' refuses")]
    [InlineData("""{"EnabledFor":[{"Name":"Targeting","Parameters":{"Audience":{"DefaultRolloutPercentage":500}}}]}""", "percentages from 0 to 100")]
    [InlineData("""{"EnabledFor":[{"Name":"Region","Parameters":{"Zone":"west"}}]}""", "cannot be converted to System.Int32")]
    [InlineData("""{"EnabeldFor":[{"Name":"Percentage","Parameters":{"Value":5}}]}""", "unknown property 'EnabeldFor'")]
    [InlineData("""{"enabled":true,"conditions":{"client_filter":[{"name":"Percentage"}]}}""", "unknown property 'client_filter'")]
    [InlineData("""{"id":"Beta","enabeld":true}""", "unknown property 'enabeld'")]
    [InlineData("""{"EnabledFor":["AlwaysOn"]}""", "a filter without a name")]
    [InlineData("""{"EnabledFor":[{"Name":"TimeWindow","Parameters":{"Start":"2020-01-01","Ennd":"2021-01-01"}}]}""", "instead of 'Ennd'")]
    [InlineData("""{"EnabledFor":[{"Name":"region","Parameters":{"Zone":1}}]}""", null)]
    [InlineData("""{"EnabledFor":[{"Name":"Microsoft.Percentage","Parameters":{"Value":100}},{"Name":"AlwaysOn"}]}""", null)]
    public async Task A_flag_must_fit_the_filters_of_the_application(string flag, string? reason)
    {
        WebApplication app = Build(static b => b.Services.AddFeatureManagement().AddFeatureFilter<RegionFilter>());

        string? rejection = await ChangeAsync(app, ("FeatureManagement/Beta", flag));

        Assert.Contains(reason ?? "applied", rejection ?? "applied", StringComparison.Ordinal);
        Assert.Equal(reason is null, await app.Services.GetRequiredService<IFeatureManager>().IsEnabledAsync("Beta"));
    }

    [Fact]
    public async Task Unknown_filters_are_accepted_if_the_application_ignores_missing_filters()
    {
        WebApplication app = Build(static b => b.Services.Configure<FeatureManagementOptions>(static o => o.IgnoreMissingFeatureFilters = true).AddFeatureManagement());

        Assert.Null(await ChangeAsync(app, ("FeatureManagement/Beta/EnabledFor/0/Name", "OfAnotherService")));
    }

    [Fact]
    public async Task A_list_in_the_place_of_a_number_is_rejected()
    {
        await PutAsync("Net/Timeout", "10");

        Assert.Contains("a single value is needed", await ChangeAsync(Build(Net), ("Net/Timeout", "(whole list)"), ("Net/Timeout/0", "20")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Ports", "8")]
    [InlineData("Ports/1", "44e")]
    [InlineData("Days/0", "Moonday")]
    [InlineData("Days", "Monday,Friday")]
    [InlineData("Limits/eu", "many")]
    [InlineData("Servers/0/Port", "http")]
    public async Task An_element_that_the_binder_would_drop_is_rejected(string key, string value)
    {
        await PutTogetherAsync(("Net/Ports/0", "80"), ("Net/Limits/us", "5"), ("Net/Names/1", "one"), ("Net/Servers/0/Port", "1"));
        WebApplication app = Build(Net);
        Assert.Equal(EtcdConfigurationState.Current, StatusOf(app).State);

        string? rejection = await ChangeAsync(app, ("Net/" + key, value));

        Assert.Contains($"'{Prefix}Net/{key}'", rejection, StringComparison.Ordinal);
        Assert.Equal(EtcdConfigurationState.Rejected, StatusOf(app).State);
    }

    [Fact]
    public async Task A_start_falls_back_to_valid_settings_if_there_are_any()
    {
        await PutAsync("Net/Ports/0", "80");
        await PutAsync("Net/Ports/1", "44e");

        WebApplication app = Build(Net);

        Assert.Equal(("80", null), (app.Configuration["Net:Ports:0"], app.Configuration["Net:Ports:1"]));
        Assert.Empty(Logged(StartsInSpiteOf));
    }

    [Fact]
    public async Task Without_valid_settings_a_start_warns_and_other_changes_still_apply()
    {
        await PutTogetherAsync(("Net/Ports/0", "80"), ("Net/Ports/1", "44e"));

        WebApplication app = Build(Net);

        Assert.Equal("80", app.Configuration["Net:Ports:0"]);
        Assert.Contains("Net/Ports/1", Assert.Single(Logged(StartsInSpiteOf)), StringComparison.Ordinal);
        Assert.Null(await ChangeAsync(app, ("Net/Ports/0", "81")));
    }

    [Fact]
    public async Task An_old_advisory_fault_does_not_rule_out_the_fallback_from_a_fatal_one()
    {
        await PutTogetherAsync(("Net/Ports/0", "44e"), ("Net/Timeout", "5"));
        await PutAsync("Net/Timeout", "soon");

        Assert.Equal("5", Build(Net).Configuration["Net:Timeout"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_start_never_trades_an_advisory_fault_for_a_worse_one(bool hasEarlier)
    {
        if (hasEarlier)
            await PutAsync("Net/Ports/0", "80");
        await PutTogetherAsync(("Net/Timeout", "5"), ("Net/Ports/0", "44e"), ("Net/Ports/1", "45e"));

        WebApplication app = Build(static b =>
        {
            Net(b);
            b.Services.AddOptions<Server>().BindConfiguration("Server").Validate<IConfiguration>(static (_, all) => all["Net:Timeout"] is not null);
            b.Services.AddOptions<ValidationTests.ShopOptions>().BindConfiguration("Unused").Validate(static _ => false);
        });

        Assert.Equal("5", app.Configuration["Net:Timeout"]);
    }

    [Fact]
    public async Task An_exception_that_the_application_handles_is_no_dropped_element() => Assert.Null(await ChangeAsync(Build(Net), ("Net/Lenient", "5m")));

    [Fact]
    public async Task A_hook_keeps_a_wrong_policy_from_YARP_and_from_its_next_start()
    {
        await PutTogetherAsync(
            ("ReverseProxy/Routes/all/ClusterId", "c"), ("ReverseProxy/Routes/all/Match/Path", "{**rest}"),
            ("ReverseProxy/Clusters/c/Destinations/one/Address", "http://127.0.0.1:1"));
        WebApplication running = Build(Examples.ValidateProxy);
        Assert.Null(await ChangeAsync(running, ("ReverseProxy/Clusters/c/LoadBalancingPolicy", "RoundRobin")));

        Assert.Contains("RoundRobbin", await ChangeAsync(running, ("ReverseProxy/Clusters/c/LoadBalancingPolicy", "RoundRobbin")), StringComparison.Ordinal);

        WebApplication next = Build(Examples.ValidateProxy);
        next.MapReverseProxy();
        Assert.Equal("RoundRobin", next.Configuration["ReverseProxy:Clusters:c:LoadBalancingPolicy"]);
        Assert.Contains("{", await ChangeAsync(running, ("ReverseProxy/Clusters/c/LoadBalancingPolicy", "Random"), ("ReverseProxy/Routes/all/Match/Path", "/{")), StringComparison.Ordinal);
        Assert.Contains("no existing cluster", await ChangeAsync(running, ("ReverseProxy/Routes/all/ClusterId", "cc")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_hook_sees_the_candidate_on_any_thread_and_its_exception_is_withheld()
    {
        WebApplication app = Build(static b => b.Services.ValidateEtcdConfiguration("the secret", static async candidate =>
        {
            await Task.Yield();
            if (candidate.Configuration["Secret"] is { } secret)
                throw new InvalidOperationException(secret);
        }));

        string? rejection = await ChangeAsync(app, ("Secret", "hunter2"));

        Assert.EndsWith("is not valid for the secret: the validator failed with System.InvalidOperationException.", rejection, StringComparison.Ordinal);
        Assert.Null(app.Configuration["Secret"]);
    }

    private static void Net(WebApplicationBuilder builder) => builder.Services.AddOptions<NetOptions>().BindConfiguration("Net");

    public sealed class NetOptions
    {
        public int Timeout { get; set; }

        public string Lenient
        {
            get;
            set
            {
                try
                {
                    field = TimeSpan.Parse(value, System.Globalization.CultureInfo.InvariantCulture).ToString();
                }
                catch (FormatException)
                {
                    field = value;
                }
            }
        } = "";

        public IList<int> Ports { get; } = [];

        public IReadOnlyList<DayOfWeek> Days { get; set; } = [];

        public Dictionary<string, int> Limits { get; } = [];

        public Dictionary<int, string> Names { get; } = [];

        public IList<Server> Servers { get; } = [];
    }

    public sealed class Server
    {
        public int Port { get; set; }
    }

    private sealed class RegionFilter : IFeatureFilter, IFilterParametersBinder
    {
        public object BindParameters(IConfiguration parameters) => parameters.GetValue<int>("Zone");

        public Task<bool> EvaluateAsync(FeatureFilterEvaluationContext context) => Task.FromResult(true);
    }
}
