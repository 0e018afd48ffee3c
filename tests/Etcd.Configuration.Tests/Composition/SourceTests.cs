using System.Security.Cryptography;
using Etcd.Client;
using Etcd.Configuration.Hosting;
using Etcd.TestKit;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Configuration.Tests.Composition;

/// <summary>Goal: a source that makes no sense says so when it is added, and what is null or empty is refused.</summary>
public sealed class SourceTests(ConfigurationServerFixture etcd) : IClassFixture<ConfigurationServerFixture>
{
    [Fact]
    public void An_incomplete_or_invalid_source_is_refused()
    {
        Refused("Set one of ConnectionString", source => source.AddPrefix("a/"));
        Refused("Set one of ConnectionString", source =>
        {
            source.AddPrefix("a/");
            source.ConnectionString = etcd.Url;
            source.ClientOptions = new EtcdClientOptions();
        });
        Refused("Select the keys", source => source.ConnectionString = etcd.Url);
        Refused("KeyDelimiter", source => Complete(source).KeyDelimiter = "");
        Refused("LoadTimeout", source => Complete(source).LoadTimeout = TimeSpan.Zero);
        Refused("StaleAfter", source => Complete(source).StaleAfter = TimeSpan.FromSeconds(-1));
        Refused("ReportAs", source => Complete(source).ReportAs = "");
        Refused("ReportAs", source => Complete(source).ReportAs = "[service]");
        Refused("AsyncParser", source =>
            Complete(source).Selections.Add(EtcdKeySelection.Key("b") with { Parser = _ => [], AsyncParser = (_, _) => default }));
        Refused("TimeProvider", source => Complete(source).TimeProvider = null!);
    }

    [Fact]
    public void A_malformed_connection_string_is_reported() =>
        Assert.Throws<FormatException>(() => new ConfigurationBuilder().AddEtcd($"Endpoint={etcd.Url};Nonsense=1", "a/").Build());

    [Fact]
    public void Null_or_empty_arguments_are_refused()
    {
        var builder = new ConfigurationBuilder();
        Assert.Throws<ArgumentNullException>("builder", () => EtcdConfigurationExtensions.AddEtcd(null!, _ => { }));
        Assert.Throws<ArgumentNullException>("builder", () => EtcdConfigurationExtensions.AddEtcd(null!, "http://a:2379", "a/"));
        Assert.Throws<ArgumentNullException>("configureSource", () => builder.AddEtcd(null!));
        Assert.Throws<ArgumentException>("connectionString", () => builder.AddEtcd(" ", "a/"));
        Assert.Throws<ArgumentNullException>("prefix", () => builder.AddEtcd("http://a:2379", null!));
        Assert.Throws<ArgumentNullException>("prefix", () => EtcdKeySelection.Prefix(null!));
        Assert.Throws<ArgumentException>("key", () => EtcdKeySelection.Key(""));
        Assert.Throws<ArgumentNullException>("configuration", () => EtcdConfigurationExtensions.GetEtcdProviders(null!));
    }

    [Fact]
    public async Task Every_public_method_refuses_null()
    {
        EtcdConfigurationSource source = new EtcdConfigurationSource { ConnectionString = etcd.Url }.AddPrefix("a/");
        await using var provider = (EtcdConfigurationProvider)source.Build(new ConfigurationBuilder());
        await using var client = new EtcdClient(etcd.Url);
        var store = new EtcdSettingsStore(client, "config/");
        IReadOnlyDictionary<string, string?> settings = await store.ExportAsync(TestContext.Current.CancellationToken);
        using var key = RSA.Create(2048);
        await new NullArguments(typeof(EtcdConfigurationSource).Assembly)
            .With(EtcdSealingKey.Parse(key.ExportSubjectPublicKeyInfoPem()))
            .With(new EtcdValidationContext(new ConfigurationBuilder().Build(), new ServiceCollection().BuildServiceProvider()))
            .With<IServiceProvider>(new ServiceCollection().BuildServiceProvider())
            .With(provider).With(store).With(settings).With(await store.PlanEditAsync(settings, TestContext.Current.CancellationToken))
            .AssertRefusedAsync(least: 20);
        await new NullArguments(typeof(EtcdConfigurationSettings).Assembly).AssertRefusedAsync(least: 2);
    }

    [Fact]
    public void A_new_provider_describes_its_keys_and_has_an_empty_status()
    {
        var source = new EtcdConfigurationSource { ConnectionString = "http://a:2379", Optional = true };
        using var provider = (EtcdConfigurationProvider)source.AddPrefix("a/").AddKey("b").Build(new ConfigurationBuilder());

        Assert.Equal("EtcdConfigurationProvider for 'a/', 'b' (Optional)", provider.ToString());
        Assert.Equal(new EtcdConfigurationStatus(), provider.Status);
    }

    private EtcdConfigurationSource Complete(EtcdConfigurationSource source)
    {
        source.ConnectionString = etcd.Url;
        return source.AddPrefix("a/");
    }

    private static void Refused(string message, Action<EtcdConfigurationSource> configure)
    {
        InvalidOperationException e = Assert.Throws<InvalidOperationException>(() => new ConfigurationBuilder().AddEtcd(configure).Build());
        Assert.Contains(message, e.Message, StringComparison.Ordinal);
    }
}
