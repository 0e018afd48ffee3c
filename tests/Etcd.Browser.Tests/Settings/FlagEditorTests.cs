using Etcd.Browser.Settings;
using Etcd.Browser.Settings.Flags;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;

namespace Etcd.Browser.Tests.Settings;

/// <summary>Edits flags in every form in which they are stored, and asks Microsoft.FeatureManagement what they then mean.</summary>
public sealed class FlagEditorTests(FlagEditorTests.Member member) : IClassFixture<FlagEditorTests.Member>
{
    private const string Dotnet = """{"Owner":"ann","EnabledFor":[{"Name":"Region","Parameters":{"In":["eu"]}}]}""";
    private const string Listed = """{"id":"Beta","Owner":"ann","enabled":true,"conditions":{"client_filters":[{"name":"Region","parameters":{"In":["eu"]}}]}}""";

    private readonly EtcdClient _client = member.Client;
    private readonly string _layer = $"{Guid.NewGuid():N}/";
    private string? _mountedAs;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(null, $$"""{"FeatureManagement":{"Beta":{{Dotnet}} } }""")]
    [InlineData(null, $$"""{"feature_management":{"feature_flags":[{"id":"Other"},{{Listed}}]} }""")]
    [InlineData("FeatureManagement/Beta", Dotnet)]
    [InlineData("FeatureManagement/Beta", Listed)]
    [InlineData("FeatureManagement/Beta.json", Dotnet)]
    [InlineData("FeatureManagement.json", $$"""{"Other":true,"Beta":{{Dotnet}} }""")]
    [InlineData("feature_management/feature_flags/0", Listed)]
    [InlineData("feature_management.json", $$"""{"feature_flags":[{{Listed}}]}""")]
    [InlineData("Beta", Dotnet)]
    [InlineData("Beta", Listed)]
    [Trait("Category", "CI")]
    public async Task Each_editor_has_its_effect_and_keeps_unknown_filters_and_properties(string? key, string json)
    {
        _mountedAs = key == "Beta" ? "FeatureManagement" : null;
        await (key is null ? ImportAsync(json) : _client.Kv.PutAsync(_layer + key, json, null, Cancel).AsTask());
        Assert.True(await IsOnAsync());

        await EditAsync(static flag => flag.IsOn = false);
        Assert.False(await IsOnAsync());
        await EditAsync(static flag => (flag.IsOn, flag.RequiresAll, flag.Add(FilterKind.Percentage).Percentage) = (true, true, 0));
        Assert.False(await IsOnAsync());
        await EditAsync(static flag => flag.Filters[1].Percentage = 100);
        Assert.True(await IsOnAsync());

        await EditAsync(static flag => flag.Add(FilterKind.TimeWindow).Start = new DateTime(2999, 1, 1));
        Assert.False(await IsOnAsync());
        await EditAsync(static flag => (flag.Filters[2].Start, flag.Filters[2].End) = (null, new DateTime(2999, 1, 1)));
        Assert.True(await IsOnAsync());

        await EditAsync(static flag =>
        {
            flag.Remove(flag.Filters[1]);
            FlagFilter targeting = flag.Add(FilterKind.Targeting);
            targeting.AddGroup();
            (targeting.Users, targeting.Groups[0].Name, targeting.ExcludedUsers, targeting.ExcludedGroups) = ("ann\n bob \n", "staff", "eve", "guests");
        });
        bool[] targeted = [await IsOnAsync("bob"), await IsOnAsync("cy", "staff"), await IsOnAsync("cy"), await IsOnAsync("eve", "staff"), await IsOnAsync("bob", "guests")];
        Assert.Equal([true, true, false, false, false], targeted);
        await EditAsync(static flag => flag.Filters[2].DefaultPercentage = 100);
        Assert.True(await IsOnAsync("cy"));

        Assert.Equal(
            "On: filter Region and until 2999-01-01 00:00 UTC and 2 users, 1 group, 100% of all users, 2 exclusions", (await FindAsync()).Definition.Summary);
        using var configuration = (ConfigurationRoot)Load();
        Assert.Contains(configuration.AsEnumerable(), static s => s.Key.EndsWith(":Owner", StringComparison.Ordinal) && s.Value == "ann");
    }

    [Fact]
    public async Task A_time_window_keeps_its_offset_and_so_its_weekdays()
    {
        await ImportAsync("""{"FeatureManagement":{"Beta":{"EnabledFor":[{"Name":"TimeWindow","Parameters":{"Start":"2024-01-01T07:00:00+08:00"}}]}}}""");

        await EditAsync(static flag => flag.Filters[0].Start += TimeSpan.FromMinutes(30));

        using var configuration = (ConfigurationRoot)Load();
        Assert.Equal("2024-01-01T07:30:00+08:00", configuration["FeatureManagement:Beta:EnabledFor:0:Parameters:Start"]);
        Assert.True(await IsOnAsync());
    }

    [Theory]
    [InlineData(false, "FeatureManagement:Beta:EnabledFor:0:Parameters:Value")]
    [InlineData(true, "feature_management:feature_flags:1:conditions:client_filters:0:parameters:Value")]
    public async Task A_new_flag_is_added_in_either_schema_and_deleted_whole(bool isListed, string percentage)
    {
        await ImportAsync("""{"feature_management":{"feature_flags":[{"id":"Other"}]}}""");
        var draft = new FlagDraft(_layer) { Name = "Beta", IsListed = isListed };
        (draft.Flag.IsOn, draft.Flag.Add(FilterKind.Percentage).Percentage) = (true, 100);

        await SaveAsync(draft);

        Assert.True(await IsOnAsync());
        Assert.Equal("100", (await ExportAsync())[percentage]);
        Assert.Contains("already has", (await Assert.ThrowsAsync<EtcdConfigurationException>(() => draft.PlanAsync(_client, Cancel))).Message, StringComparison.Ordinal);
        await EditAsync(static flag => flag.Remove(flag.Filters[0]));
        Assert.True(await IsOnAsync());

        FlagDraft deletion = await FlagDraft.OfAsync(_client, await FindAsync(), null, Cancel);
        deletion.IsDeleted = true;
        await SaveAsync(deletion);
        Assert.Equal(["feature_management:feature_flags:0:id"], (await ExportAsync()).Keys);
    }

    [Fact]
    public async Task A_flag_that_is_off_with_filters_is_off_without_the_provider_too_and_comes_back_as_it_was()
    {
        await ImportAsync($$"""{"FeatureManagement":{"Beta":{{Dotnet}} } }""");
        IReadOnlyDictionary<string, string?> before = await ExportAsync();

        await EditAsync(static flag => flag.IsOn = false);
        Assert.False(await ManagerOf(new ConfigurationBuilder().AddInMemoryCollection(await ExportAsync()).Build()).IsEnabledAsync("Beta", Cancel));
        await EditAsync(static flag => flag.IsOn = true);

        Assert.Equal(before.OrderBy(static s => s.Key), (await ExportAsync()).OrderBy(static s => s.Key));
    }

    [Theory]
    [InlineData("true")]
    [InlineData("""{"EnabledFor":[{"Name":"AlwaysOn"}]}""")]
    public async Task A_filter_limits_a_flag_that_was_on_for_everyone(string value)
    {
        await _client.Kv.PutAsync($"{_layer}FeatureManagement/Beta", value, null, Cancel);

        await EditAsync(static flag => flag.Add(FilterKind.Percentage).Percentage = 0);

        Assert.False(await IsOnAsync());
    }

    [Fact]
    public async Task The_rest_of_a_document_keeps_its_text()
    {
        const string Text = "{\r\n  // é\r\n  \"Beta\": {\r\n    \"EnabledFor\": [\r\n      {\r\n        \"Name\": \"Percentage\",\r\n        \"Parameters\": {\r\n"
            + "          \"Value\": 10\r\n        }\r\n      }\r\n    ]\r\n  }, \"Other\":true,\r\n}";
        await _client.Kv.PutAsync($"{_layer}FeatureManagement.json", Text, null, Cancel);

        await EditAsync(static flag => flag.Filters[0].Percentage = 20);

        Assert.Equal(Text.Replace("10", "20", StringComparison.Ordinal), Assert.Single(await ExportAsync()).Value);
    }

    [Theory]
    [InlineData("/* ask Zoë */", "")]
    [InlineData("/* ask Zoë */", "\n")]
    [InlineData("// ask Zoë, or see */ and http://wiki", "\n")]
    [InlineData("// ask Zoë", "\r\n")]
    [InlineData("// ask Zoë", "\r")]
    public async Task A_comment_within_a_flag_survives_its_edits(string comment, string lineEnd)
    {
        string text = $$$"""{"Beta": {"EnabledFor": [{{{comment}}}{{{lineEnd}}}{"Name": "Percentage", "Parameters": {"Value": 0}}]}, "Other": true}""";
        await _client.Kv.PutAsync($"{_layer}FeatureManagement.json", text, null, Cancel);

        await EditAsync(static flag => flag.Filters[0].Percentage = 20);
        await EditAsync(static flag => flag.Filters[0].Percentage = 100);

        Assert.Equal(2, Assert.Single(await ExportAsync()).Value!.Split(comment).Length);
        Assert.True(await IsOnAsync());
    }

    [Theory]
    [InlineData("""{"FeatureManagement":{"Beta":"on"}}""")]
    [InlineData("""{"feature_management":{"feature_flags":[{"id":"Beta","enabled":true}]}}""")]
    public async Task Saving_to_a_higher_layer_overrides_the_flag(string json)
    {
        await ImportAsync(json);
        FlagDraft draft = await FlagDraft.OfAsync(_client, await FindAsync(), null, Cancel);
        (draft.Folder, draft.Flag.IsOn) = ($"higher-{_layer}", false);

        await SaveAsync(draft);

        Assert.False(await IsOnAsync());
        Assert.True((await FindAsync()).Definition.IsOn);
        Assert.Equal(draft.Folder, Assert.Single((await new SettingsReader(_client, [_layer, draft.Folder]).ReadAsync(Cancel)).Flags).Layer);
    }

    [Fact]
    public async Task A_concurrent_change_of_another_part_of_the_flag_is_noticed()
    {
        await ImportAsync($$"""{"FeatureManagement":{"Beta":{{Dotnet}} } }""");
        FlagDraft draft = await FlagDraft.OfAsync(_client, await FindAsync(), null, Cancel);
        draft.Flag.Add(FilterKind.Percentage);

        await _client.Kv.PutAsync($"{_layer}FeatureManagement/Beta/Owner", "bob", null, Cancel);

        Assert.True(draft.Overwrites(await draft.PlanAsync(_client, Cancel)));
    }

    [Theory]
    [InlineData("Beta", FilterKind.Percentage, "from 0 to 100")]
    [InlineData("Beta", FilterKind.TimeWindow, "a start or an end")]
    [InlineData("Beta", FilterKind.Targeting, "needs a name")]
    [InlineData("a:b", FilterKind.Other, "without ':'")]
    public async Task Invalid_input_is_refused_with_its_cause(string name, FilterKind kind, string cause)
    {
        var draft = new FlagDraft(_layer) { Name = name };
        FlagFilter filter = draft.Flag.Add(kind);
        filter.Percentage = 101;
        filter.AddGroup();

        Assert.Contains(cause, (await Assert.ThrowsAsync<EtcdConfigurationException>(() => draft.PlanAsync(_client, Cancel))).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("FeatureManagement.yaml", "Beta: true")]
    [InlineData("FeatureManagement/Beta", "perhaps")]
    [InlineData("FeatureManagement/Beta/EnabledFor/0/Parameters/Value", "5")]
    [InlineData("Mail", """{"enabled":true}""")]
    [InlineData("Template", "{name}")]
    public async Task Flag_that_the_editor_cannot_change_is_listed_as_a_plain_setting(string key, string value)
    {
        await _client.Kv.PutAsync(_layer + key, value, null, Cancel);

        Assert.Empty((await new SettingsReader(_client, [_layer]).ReadAsync(Cancel)).Flags);
    }

    private static FeatureManager ManagerOf(IConfiguration configuration) => new(new ConfigurationFeatureDefinitionProvider(configuration))
    {
        FeatureFilters = [new RegionFilter(), new PercentageFilter(), new TimeWindowFilter(), new ContextualTargetingFilter()],
    };

    private async Task ImportAsync(string json)
    {
        var store = new EtcdSettingsStore(_client, _layer);
        EtcdSettingsPlan plan = await store.PlanImportAsync(
            EtcdSettingsFile.Parse(System.Text.Encoding.UTF8.GetBytes(json), EtcdSettingsFormat.Json), cancellationToken: Cancel);
        await store.ApplyAsync(plan, "ann", null, Cancel);
    }

    private Task<IReadOnlyDictionary<string, string?>> ExportAsync() => new EtcdSettingsStore(_client, _layer).ExportAsync(Cancel);

    private async Task<StoredFlag> FindAsync() => (await new SettingsReader(_client, [_layer]).ReadAsync(Cancel)).Flags.Single(static flag => flag.Name == "Beta");

    private async Task EditAsync(Action<FlagDefinition> edit)
    {
        FlagDraft draft = await FlagDraft.OfAsync(_client, await FindAsync(), null, Cancel);
        Assert.Empty((await draft.PlanAsync(_client, Cancel)).Changes);
        edit(draft.Flag);
        await SaveAsync(draft);
    }

    private async Task SaveAsync(FlagDraft draft)
    {
        EtcdSettingsPlan plan = await draft.PlanAsync(_client, Cancel);
        Assert.False(draft.Overwrites(plan));
        await new EtcdSettingsStore(_client, draft.Folder).ApplyAsync(plan, "ann", null, Cancel);
    }

    private IConfigurationRoot Load() => new ConfigurationBuilder().AddEtcd(source =>
    {
        source.ConnectionString = member.Etcd.Url;
        source.AddPrefix(_layer, EtcdValueFormat.ByExtension, _mountedAs).AddPrefix($"higher-{_layer}");
    }).Build();

    private async Task<bool> IsOnAsync(string user = "ann", params string[] groups)
    {
        using var configuration = (ConfigurationRoot)Load();
        return await ManagerOf(configuration).IsEnabledAsync("Beta", new TargetingContext { UserId = user, Groups = groups }, Cancel);
    }

    public sealed class Member : IAsyncLifetime
    {
        public EtcdTestServer Etcd { get; private set; } = null!;

        public EtcdClient Client { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            Etcd = await EtcdTestServer.StartAsync(new(), Cancel);
            Client = Etcd.CreateClient();
        }

        public async ValueTask DisposeAsync()
        {
            await Client.DisposeAsync();
            await Etcd.DisposeAsync();
        }
    }

    private sealed class RegionFilter : IFeatureFilter
    {
        public Task<bool> EvaluateAsync(FeatureFilterEvaluationContext context) => Task.FromResult(context.Parameters["In:0"] == "eu");
    }
}
