using Etcd.Configuration.Tests.Suites;
using Etcd.Testing;

namespace Etcd.Configuration.Tests;

/// <summary>A server for a class of tests.</summary>
public sealed class ConfigurationServerFixture : IAsyncLifetime
{
    private EtcdTestServer? _server;

    public string Url => _server!.ConnectionString;

    public async ValueTask InitializeAsync() => _server = await EtcdTestServer.StartAsync();

    public ValueTask DisposeAsync() => _server!.DisposeAsync();
}

public sealed class MappingTests(ConfigurationServerFixture etcd) : MappingSuite, IClassFixture<ConfigurationServerFixture>
{
    protected override string Url => etcd.Url;
}

public sealed class ReloadTests(ConfigurationServerFixture etcd) : ReloadSuite, IClassFixture<ConfigurationServerFixture>
{
    protected override string Url => etcd.Url;
}

public sealed class FaultTests(ConfigurationServerFixture etcd) : FaultSuite, IClassFixture<ConfigurationServerFixture>
{
    protected override string Url => etcd.Url;
}

public sealed class SettingsStoreTests(ConfigurationServerFixture etcd) : SettingsStoreSuite, IClassFixture<ConfigurationServerFixture>
{
    protected override string Url => etcd.Url;
}

public sealed class SealedTests(ConfigurationServerFixture etcd) : SealedSuite, IClassFixture<ConfigurationServerFixture>
{
    protected override string Url => etcd.Url;
}
