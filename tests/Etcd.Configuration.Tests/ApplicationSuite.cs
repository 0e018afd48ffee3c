using Etcd.Configuration.Tests.Suites;
using Etcd.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Configuration.Tests;

/// <summary>For tests that run a web application on the keys below their prefix.</summary>
public abstract class ApplicationSuite(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    protected override string Url => etcd.Url;

    protected FakeLogCollector Log { get; } = new();

    protected static EtcdConfigurationStatus StatusOf(WebApplication app) => app.Configuration.GetEtcdProviders().Single().Status;

    protected string[] Logged(int id) => [.. Log.GetSnapshot().Where(r => r.Id.Id == id && r.Category == "Etcd.Configuration").Select(static r => r.Message)];

    protected WebApplication Build(
        Action<WebApplicationBuilder> configure, Action<EtcdConfigurationSource>? configureSource = null, Action<WebApplicationBuilder>? afterSource = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--hostBuilder:reloadConfigOnChange=false", "--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        configure(builder);
        builder.AddEtcdSource(source =>
        {
            (source.ConnectionString, source.ReloadOnChange, source.LoadTimeout, source.LoggerFactory) = (Url, true, Patience, Log.Factory);
            source.AddPrefix(Prefix);
            configureSource?.Invoke(source);
        });
        Keep(builder.Configuration.GetEtcdProviders().Single());
        afterSource?.Invoke(builder);
        return Keep(builder.Build());
    }

    /// <summary>Returns why the application rejects the change; null if it applies it.</summary>
    protected async Task<string?> ChangeAsync(WebApplication app, params (string Key, string Value)[] pairs)
    {
        await PutTogetherAsync(pairs);
        return await app.Configuration.GetEtcdProviders().Single().ReloadAsync(Token) ? null : StatusOf(app).Problem!.Message;
    }
}
