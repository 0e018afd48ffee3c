using System.Text;
using Etcd.Configuration.Tests.Suites;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Tests.Management;

/// <summary>Goal: after an import, a seed or an edit, the settings are what the file says, or a warning says how they differ.</summary>
public sealed class ImportTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    private const string Origins = """{"Origins":["a","b","old"]}""";
    private const string BetaOn = """{"FeatureManagement":{"Beta":true}}""";
    private const string BetaFiltered = """{"FeatureManagement":{"Beta":{"EnabledFor":[{"Name":"Percentage","Parameters":{"Value":5}}]}}}""";
    private const string BothListed = """{"feature_management":{"feature_flags":[{"id":"A","enabled":true},{"id":"B","enabled":true}]}}""";

    protected override string Url => etcd.Url;

    private EtcdSettingsStore Store => new(Client, Prefix);

    [Theory]
    [InlineData(Origins, """{"Origins":["a","b"]}""")]
    [InlineData(Origins, """{"Origins":[]}""")]
    [InlineData(Origins, """{"Origins":"a"}""")]
    [InlineData(Origins, """{"Origins":null}""")]
    [InlineData(Origins, "Origins__0=a")]
    [InlineData("""{"Origins":[]}""", Origins)]
    [InlineData("""{"A":[{"x":1,"y":2},{"x":3}]}""", """{"A":[{"x":1}]}""")]
    [InlineData("""{"A":[{"x":1,"y":2},{"x":3}]}""", "A__0__x=1\nA__0__y=2")]
    [InlineData(BetaOn, BetaFiltered)]
    [InlineData(BetaFiltered, BetaOn)]
    [InlineData(BetaOn, "FeatureManagement__Beta__EnabledFor__0__Name=AlwaysOn")]
    [InlineData(BothListed, """{"feature_management":{"feature_flags":[{"id":"B","enabled":false}]}}""")]
    [InlineData(BetaOn, """{"feature_management":{"feature_flags":[{"id":"Beta","enabled":false}]}}""")]
    [InlineData(BothListed, """{"FeatureManagement":{"A":false,"B":false}}""")]
    [InlineData("""{"Beta":true}""", """{"Beta":{"EnabledFor":[{"Name":"AlwaysOn"}]}}""")]
    [InlineData("""{"Beta":{"RequirementType":"All","EnabledFor":[{"Name":"AlwaysOn"}]}}""", """{"Beta":false}""")]
    [InlineData("""{"cart":{"FeatureManagement":{"B":true}}}""", """{"cart":{"FeatureManagement":{"B":{"enabled":false}}}}""")]
    [Trait("Category", "CI")]
    public async Task A_list_or_flag_is_replaced_whole(string first, string second)
    {
        await ImportAsync(first);
        await ImportAsync("Other=1");
        await ImportAsync(second);

        Assert.Equal(TextOf(Parse(second).Append(new("Other", "1"))), await StateAsync());
    }

    [Fact]
    public async Task A_prefix_that_ends_in_the_flag_section_holds_flags()
    {
        var flags = new EtcdSettingsStore(Client, Prefix + "FeatureManagement");
        await ImportAsync(BetaOn);

        await flags.ApplyAsync(await flags.PlanImportAsync(Parse("""{"Beta":{"enabled":false}}"""), false, 0, Token), "ann", null, Token);

        Assert.Equal("FeatureManagement:Beta:enabled=False", await StateAsync());
    }

    [Theory]
    [InlineData(Origins, """{"Origins":{"0":"c"}}""", null)]
    [InlineData(Origins, "Origins__1=c", null)]
    [InlineData("""{"Pages":{"404":"a"}}""", """{"Pages":{}}""", "Pages is null")]
    [InlineData(BetaOn, """{"FeatureManagement":{"Gamma":true}}""", null)]
    [InlineData(BetaFiltered, "FeatureManagement__Beta__RequirementType=All", null)]
    [InlineData(BetaFiltered, "FeatureManagement__Beta__EnabledFor__0__Parameters__Value=10", "keeps its other settings")]
    [InlineData(BothListed, "feature_management__feature_flags__0__enabled=false", "keeps its other settings")]
    public async Task A_patch_deletes_nothing(string first, string second, string? warning)
    {
        await ImportAsync(first);

        EtcdSettingsResult result = await ImportAsync(second);

        Assert.DoesNotContain(result.Changes, change => change.NewValue is null);
        AssertWarns(warning, result.Warnings);
    }

    [Theory]
    [InlineData("URL=https://${HOST}/api", "URL refers to a variable")]
    [InlineData("URL=\"$HOST\"", "URL refers to a variable")]
    [InlineData("A='${HOST}'\nB=\"\\${HOST}\"\nC=5$", null)]
    [InlineData("A=HOST\nA=2", "A is assigned more than once")]
    [InlineData("""{"FeatureManagement":{"eu:Beta":true}}""", "FeatureManagement:eu:Beta defines no usable feature flag")]
    [InlineData("""{"feature_management":{"feature_flags":[{"id":"HOST:Beta"}]}}""", "0:id defines no usable feature flag")]
    [InlineData(BetaFiltered, null)]
    public async Task An_ambiguous_file_is_stored_with_a_warning(string file, string? warning)
    {
        EtcdSettingsResult result = await ImportAsync(file);

        Assert.Equal(TextOf(Parse(file)), await StateAsync());
        AssertWarns(warning, result.Warnings);
        AssertWarns(warning, (await SeedAsync(file)).Warnings);
        Assert.DoesNotContain("HOST", string.Concat(result.Warnings));
    }

    [Theory]
    [InlineData("# A=1")]
    [InlineData("{}")]
    [InlineData("""{"A":{}}""")]
    public async Task A_file_without_settings_does_not_prune(string file) => Assert.Contains(
        "has no settings",
        (await Assert.ThrowsAsync<EtcdConfigurationException>(() => Store.PlanImportAsync(Parse(file), true, 0, Token))).Message);

    [Fact]
    public async Task Names_with_slashes_read_as_in_the_file_and_other_keys_as_they_are()
    {
        const string Json = """{"ReverseProxy":{"Clusters":{"c":{"Destinations":{"c/one":{"Address":"http://localhost:5001"}}}}}}""";
        await ImportAsync(Json);
        await PutTogetherAsync(("a%2Fb", "1"), ("a~1b", "2"));

        IConfigurationRoot expected = new ConfigurationBuilder().AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(Json)))
            .AddCommandLine(["a%2Fb=1", "a~1b=2"]).Build();

        Assert.Equal(TextOf(expected.AsEnumerable()), TextOf(Build(source => source.AddPrefix(Prefix)).AsEnumerable()));
        Assert.Equal(TextOf(expected.AsEnumerable()), await StateAsync());
    }

    [Theory]
    [InlineData("""{"A":[1,2]}""", "A/2", """{"A":[1]}""", "A:0=1 A:1=2 A:2=false")]
    [InlineData("""{"A":[1,2,3]}""", "A/2", """{"A":[4]}""", "A:0=1 A:1=2 A:2=false")]
    [InlineData("""{"A":[1,2]}""", "A/1", """{"B":1}""", "A:0=1 A:1=false B=1")]
    [InlineData("""{"A":[1,2]}""", "A/1", """{"A":[1,2,3]}""", "A:0=1 A:1=false A:2=3")]
    [InlineData(BetaOn, "FeatureManagement/Beta", BetaFiltered, "FeatureManagement:Beta=false")]
    [InlineData("{}", "FeatureManagement/Beta", BetaFiltered, "FeatureManagement:Beta=false")]
    public async Task A_seed_does_not_mix_its_list_or_flag_with_an_edited_one(string first, string editedKey, string second, string expected)
    {
        await SeedAsync(first);
        await PutAsync(editedKey, "false");

        EtcdSettingsResult result = await SeedAsync(second);

        Assert.Equal(expected, await StateAsync());
        AssertWarns("does not follow the seed", result.Warnings);
        Assert.Empty((await SeedAsync(second)).Changes);
    }

    [Theory]
    [InlineData("Origins:0", "c")]
    [InlineData("Origins:0", null)]
    [InlineData("FeatureManagement:Beta:EnabledFor:0:Name", "AlwaysOn")]
    public async Task An_edit_of_a_part_keeps_the_rest(string name, string? value)
    {
        await ImportAsync(Origins);
        await ImportAsync(BetaFiltered);

        Assert.Single((await Store.PlanEditAsync(new Dictionary<string, string?> { [name] = value }, Token)).Changes);
    }

    [Fact]
    public async Task A_filter_that_is_added_meanwhile_conflicts_with_an_edit_of_its_flag()
    {
        EtcdSettingsPlan plan = await Store.PlanEditAsync(new Dictionary<string, string?> { ["FeatureManagement:Beta"] = "true" }, Token);
        await ImportAsync(BetaFiltered);

        await Assert.ThrowsAsync<EtcdSettingsConflictException>(() => Store.ApplyAsync(plan, "ann", null, Token));
    }

    private static void AssertWarns(string? expected, IReadOnlyList<string> warnings)
    {
        if (expected is null)
            Assert.Empty(warnings);
        else
            Assert.Contains(expected, Assert.Single(warnings));
    }

    private static IReadOnlyDictionary<string, string?> Parse(string file) =>
        EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(file), file.StartsWith('{') ? EtcdSettingsFormat.Json : EtcdSettingsFormat.Env);

    private static string TextOf(IEnumerable<KeyValuePair<string, string?>> settings) =>
        string.Join(' ', settings.Where(pair => pair.Value is not null).Select(pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal));

    private async Task<string> StateAsync() => TextOf(await Store.ExportAsync(Token));

    private async Task<EtcdSettingsResult> ImportAsync(string file) =>
        await Store.ApplyAsync(await Store.PlanImportAsync(Parse(file), false, 0, Token), "ann", null, Token);

    private Task<EtcdSettingsResult> SeedAsync(string file) => Store.SeedAsync(Parse(file), "host", null, Token);
}
