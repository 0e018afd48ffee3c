using System.Text;
using Etcd.Configuration.Tests.Suites;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;

namespace Etcd.Configuration.Tests.Mapping;

/// <summary>Goal: a put switches a feature of a running application, through Microsoft.FeatureManagement as it is.</summary>
public sealed class FeatureFlagTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    protected override string Url => etcd.Url;

    [Fact]
    public async Task A_put_switches_a_feature()
    {
        await PutAsync("Beta", "false");
        await using ServiceProvider services = Provide(source => source.AddPrefix(Prefix, EtcdValueFormat.Json, section: "FeatureManagement"));
        IFeatureManager features = services.GetRequiredService<IFeatureManager>();
        Assert.False(await features.IsEnabledAsync("Beta"));

        await PutAsync("Beta", "true");
        await UntilAsync(async () => await features.IsEnabledAsync("Beta"));

        await PutAsync("Beta", """{ "EnabledFor": [{ "Name": "Microsoft.Percentage", "Parameters": { "Value": 0 } }] }""");
        await UntilAsync(async () => !await features.IsEnabledAsync("Beta"));
    }

    [Fact]
    public async Task Flags_can_be_a_file_in_one_key()
    {
        static string Flags(string enabled) => $$"""{ "feature_management": { "feature_flags": [{ "id": "Beta", "enabled": {{enabled}} }] } }""";
        await PutAsync("flags.json", Flags("false"));
        await using ServiceProvider services = Provide(source => source.AddKey(Prefix + "flags.json", EtcdValueFormat.Json));
        IFeatureManager features = services.GetRequiredService<IFeatureManager>();
        Assert.False(await features.IsEnabledAsync("Beta"));

        await PutAsync("flags.json", Flags("true"));

        await UntilAsync(async () => await features.IsEnabledAsync("Beta"));
    }

    [Theory]
    [InlineData(EtcdValueFormat.Json, "FeatureManagement")]
    [InlineData(EtcdValueFormat.Raw, "FeatureManagement")]
    [InlineData(EtcdValueFormat.Yaml, "FeatureManagement")]
    [InlineData(EtcdValueFormat.Raw, "feature_management:feature_flags")]
    public async Task A_flag_in_any_spelling_overrides_appsettings_in_either_schema(EtcdValueFormat format, string section)
    {
        const string Never = """[{ "name": "Microsoft.Percentage", "parameters": { "Value": 0 } }]""";
        const string Always = """[{ "name": "AlwaysOn" }]""";
        string[] appsettings =
        [
            "{}",
            """{ "FeatureManagement": { "New": true } }""",
            $$"""{ "FeatureManagement": { "New": { "EnabledFor": {{Always}} } } }""",
            List("""{ "id": "New", "enabled": true }"""),
            List($$"""{ "id": "new", "enabled": false, "conditions": { "client_filters": {{Never}} } }"""),
        ];
        (string On, string Off)[] spellings =
        [
            ("True", "False"), ("TRUE\r\n", " false "), ("on", "Off"), ("yes", "no"), ("1", "0"), ("\"true\"", "'false'"),
            ($$"""{ "EnabledFor": {{Always}} }""", $$"""{ "EnabledFor": {{Never}} }"""),
            ("""{ "EnabledFor": true }""", """{ "EnabledFor": [] }"""),
            ("""{ "id": "New", "enabled": "on" }""", $$"""{ "enabled": true, "conditions": { "client_filters": {{Never}} } }"""),
        ];
        IConfigurationRoot[] roots = [.. appsettings.SelectMany(json => Over(json, source => source.AddPrefix(Prefix, format, section)))];

        foreach ((string value, bool expected) in spellings.SelectMany(s => new[] { (s.On, true), (s.Off, false) }))
        {
            await PutAsync("New", value);
            foreach ((int i, IConfigurationRoot root) in roots.Index())
            {
                Assert.True(await ProviderOf(root).ReloadAsync(Token));
                Assert.True(expected == await IsEnabledAsync(root, "New"), $"{value} over {appsettings[i / 2]} in a {root.GetType().Name}");
            }
        }
    }

    [Fact]
    public async Task Lists_of_flags_merge_by_id_and_not_by_index()
    {
        await PutAsync("lower", List("""{ "id": "B", "enabled": false }, { "id": "C", "enabled": true }, { "id": "D", "enabled": true }"""));
        await PutAsync("upper", List("""{ "id": "D", "enabled": false }"""));

        foreach (IConfigurationRoot root in Over(
            List("""{ "id": "A", "enabled": true }, { "id": "B", "enabled": true }"""),
            source => source.AddKey(Prefix + "lower", EtcdValueFormat.Json).AddKey(Prefix + "upper", EtcdValueFormat.Json)))
        {
            bool[] enabled = await Task.WhenAll("ABCD".Select(flag => IsEnabledAsync(root, $"{flag}")));
            Assert.Equal([true, false, true, false], enabled);
        }
    }

    [Fact]
    public async Task The_command_line_still_overrides_a_flag()
    {
        await PutAsync("FeatureManagement/New", "on");

        foreach (IConfigurationRoot root in Over("{}", source => source.AddPrefix(Prefix), "--FeatureManagement:New=false"))
            Assert.False(await IsEnabledAsync(root, "New"));
    }

    [Theory]
    [InlineData("flase")]
    [InlineData("""{ "enabled": "maybe" }""")]
    [InlineData("""{ "RequirementType": "Some" }""")]
    public async Task Only_validation_rejects_a_value_that_is_not_a_flag(string typo)
    {
        await PutAsync("FeatureManagement/New", "on");
        await PutAsync("FeatureManagement/New", typo);

        IConfigurationRoot root = Follow();
        Assert.Equal(typo, root["FeatureManagement:New"]);
        Assert.Null(ProviderOf(root).Status.Problem);

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddEtcdSource(source => (source.AddPrefix(Prefix).ConnectionString, source.ReloadOnChange) = (Url, true));
        builder.Services.AddFeatureManagement();
        using IHost host = builder.Build();
        root = builder.Configuration;

        Assert.False(await ProviderOf(root).ReloadAsync(Token));
        Assert.True(await IsEnabledAsync(root, "New"));
        Assert.Contains("must be", ProviderOf(root).Status.Problem?.Message, StringComparison.Ordinal);
    }

    private static string List(string flags) => $$"""{ "feature_management": { "feature_flags": [{{flags}}] } }""";

    private static async Task<bool> IsEnabledAsync(IConfiguration configuration, string flag)
    {
        await using ServiceProvider services = new ServiceCollection().AddSingleton(configuration).AddFeatureManagement().Services.BuildServiceProvider();
        return await services.GetRequiredService<IFeatureManager>().IsEnabledAsync(flag);
    }

    /// <summary>Puts etcd between appsettings and the command line, with each of .NET's two builders.</summary>
    private IEnumerable<IConfigurationRoot> Over(string appsettings, Action<EtcdConfigurationSource> select, params string[] args)
    {
        foreach (IConfigurationBuilder builder in new IConfigurationBuilder[] { new ConfigurationBuilder(), new ConfigurationManager() })
        {
            var source = new EtcdConfigurationSource { ConnectionString = Url, Optional = true, LoadTimeout = Patience };
            select(source);
            IConfigurationRoot root = builder.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(appsettings))).Add(source).AddCommandLine(args).Build();
            Keep(ProviderOf(root));
            yield return root;
        }
    }

    private ServiceProvider Provide(Action<EtcdConfigurationSource> select)
    {
        IConfiguration configuration = Build(source =>
        {
            select(source);
            source.ReloadOnChange = true;
        });
        return new ServiceCollection().AddSingleton(configuration).AddFeatureManagement().Services.BuildServiceProvider();
    }
}
