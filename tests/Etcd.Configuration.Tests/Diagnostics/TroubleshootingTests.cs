using Etcd.Client;
using Etcd.Configuration.Tests.Suites;
using Etcd.Testing;
using Etcd.TestKit;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Configuration.Tests.Diagnostics;

/// <summary>Goal: when a setting does not arrive, the provider says why.</summary>
public sealed class TroubleshootingTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    private readonly FakeLogCollector _log = new();

    protected override string Url => etcd.Url;

    [Theory]
    [InlineData("appsettings.json", EtcdValueFormat.Raw, false, 1)]
    [InlineData("appsettings.Production.json", EtcdValueFormat.ByExtension, false, 1)]
    [InlineData("Shop.yaml", EtcdValueFormat.Raw, false, 1)]
    [InlineData("Shop.json", EtcdValueFormat.ByExtension, false, 0)]
    [InlineData("appsettings.json", EtcdValueFormat.Raw, true, 0)]
    public async Task An_uploaded_file_that_sets_nothing_useful_is_warned_about_once(string key, EtcdValueFormat format, bool isSelected, int warnings)
    {
        await PutAsync(key, """{ "Limit": 5 }""");

        Build(source =>
        {
            source.AddPrefix(Prefix, format).LoggerFactory = _log.Factory;
            if (isSelected)
                source.AddKey(Prefix + key, EtcdValueFormat.ByExtension);
        }).Reload();

        Assert.Equal(warnings, _log.Warnings.Count(line => line.Contains("etcdctl config import", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Permission_denied_names_the_user_and_the_prefix()
    {
        EtcdTestServer server = Keep(await EtcdTestServer.StartAsync(new() { RootPassword = "secret" }, Token));
        string orders = await server.AddUserAsync("orders", "hunter2", EtcdRange.Prefix(Prefix), cancellationToken: Token);

        EtcdConfigurationException e = Assert.Throws<EtcdConfigurationException>(() => Follow(source => source.AddPrefix("other"), orders));
        Assert.Contains("the user 'orders' may not read 'other/'.", e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", e.ToString(), StringComparison.Ordinal);

        IConfigurationRoot root = Follow(source => (source.ReportAs, source.LoggerFactory) = ("shop", _log.Factory), orders);
        await UntilAsync(() => _log.Warnings.Any());
        Assert.Matches("'config-status/shop/.*the user 'orders'", Assert.Single(_log.Warnings));
        Assert.Null(ProviderOf(root).Status.Problem);
    }

    [Fact]
    public async Task Effective_settings_name_their_layer_and_what_they_override()
    {
        await PutTogetherAsync(("a/Shop.json", """{ "Limit": 1, "Name": "x" }"""), ("b/shop/limit", "2"), ("a/Broken.json", "{"));

        IReadOnlyList<EtcdEffectiveSetting> settings = await new EtcdConfigurationSource()
            .AddPrefix("a", EtcdValueFormat.ByExtension).AddPrefix("b").ExplainAsync(Client.WithNamespace(Prefix), Token);

        Assert.Equal(
            ["Broken= a/ a/Broken.json ", "shop:limit=2 b/ b/shop/limit 1", "Shop:Name=x a/ a/Shop.json "],
            settings.Select(s => $"{s.Name}={s.Value} {s.Layer} {s.Item.Key} {s.Overrides?.Value}"));
        Assert.Equal([true, false, false], settings.Select(s => s.Problem is not null));
    }

    [Fact]
    public async Task Effective_flags_are_those_that_the_provider_applies()
    {
        const string First = "feature_management/feature_flags/0/id";
        await PutTogetherAsync(("a/FeatureManagement/X/EnabledFor/0/Name", "AlwaysOn"), ("b/FeatureManagement/X", "false"));
        await PutTogetherAsync(("a/" + First, "A"), ("b/" + First, "B"));

        IReadOnlyList<EtcdEffectiveSetting> settings =
            await new EtcdConfigurationSource().AddPrefix(Prefix + "a").AddPrefix(Prefix + "b").ExplainAsync(Client, Token);

        Assert.Equal(["A>", "B>", "false>AlwaysOn"], settings.Select(s => $"{s.Value}>{s.Overrides?.Value}").Order(StringComparer.Ordinal));
    }
}
