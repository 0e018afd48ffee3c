using Etcd.Client;
using Etcd.Configuration.Tests.Suites;
using Etcd.Protocol.Errors;
using Etcd.Testing;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Configuration.Tests.Reloading;

/// <summary>Goal: a watch and a provider say when their user loses access, and the provider recovers when it is back.</summary>
public sealed class RevocationTests : ConfigurationSuite, IAsyncLifetime
{
    private readonly FakeLogCollector _log = new();
    private EtcdTestServer _server = null!;
    private string _orders = "";

    protected override string Url => _server.ConnectionString;

    public async ValueTask InitializeAsync()
    {
        _server = Keep(await EtcdTestServer.StartAsync(new() { RootPassword = "secret" }, Token));
        _orders = await _server.AddUserAsync("orders", "first", EtcdRange.Prefix(Prefix), cancellationToken: Token);
    }

    [Fact]
    public async Task A_revoked_watch_fails_with_permission_denied_and_the_others_continue()
    {
        await Client.Auth.GrantPermissionAsync("orders", EtcdPermissionType.Read, EtcdRange.Prefix("other/"), null, Token);
        EtcdClient orders = Keep(new EtcdClient(_orders));
        EtcdWatcher revoked = Keep(await orders.Watch.StartAsync(EtcdRange.Prefix("other/"), null, Token));
        EtcdWatcher kept = Keep(await orders.Watch.StartAsync(EtcdRange.Prefix(Prefix), null, Token));

        await Client.Auth.RevokePermissionAsync("orders", EtcdRange.Prefix("other/"), null, Token);

        Assert.Equal(EtcdErrorId.PermissionDenied, (await Assert.ThrowsAsync<EtcdAuthException>(() => NextAsync(revoked))).ErrorId);
        await PutAsync("Limit", "1");
        Assert.Single((await NextAsync(kept)).Events);
    }

    [Fact]
    public async Task The_watch_of_a_deleted_user_fails()
    {
        EtcdWatcher watcher = Keep(await Keep(new EtcdClient(_orders)).Watch.StartAsync(EtcdRange.Prefix(Prefix), null, Token));

        await Client.Auth.DeleteUserAsync("orders", null, Token);

        await Assert.ThrowsAsync<EtcdAuthException>(() => NextAsync(watcher));
    }

    [Fact]
    public async Task The_provider_reports_a_revocation_and_catches_up_when_the_permission_is_back()
    {
        IConfigurationRoot root = await FollowAsync(_orders);

        await Client.Auth.RevokeRoleAsync("orders", "orders", null, Token);
        await RequireReportAsync(root, $"the user 'orders' may not read '{Prefix}'");
        await Client.Auth.GrantRoleAsync("orders", "orders", null, Token);

        await UntilAsync(() => root["Limit"] == "2");
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_provider_reports_a_replaced_password_and_catches_up_when_its_file_changes()
    {
        using var folder = new TempFolder();
        string file = folder.File("password");
        await File.WriteAllTextAsync(file, "first\n", Token);
        IConfigurationRoot root = await FollowAsync(_orders.Replace("Password=first", $"PasswordFile={file}", StringComparison.Ordinal));

        await Client.Auth.ChangePasswordAsync("orders", "second", null, Token);
        await RequireReportAsync(root, "authentication failed");
        await File.WriteAllTextAsync(file, "second\n", Token);

        await UntilAsync(() => root["Limit"] == "2");
    }

    [Fact]
    public async Task An_instance_that_may_not_read_a_layer_does_not_start_and_names_the_grant()
    {
        using var folder = new TempFolder();
        await PutTogetherAsync(("orders/Db", "test"), ("orders@Production/Db", "production"));
        Assert.Equal("production", Start(folder.File("good.json"))["Db"]);

        await Client.Auth.RevokePermissionAsync("orders", EtcdRange.Prefix(Prefix), null, Token);
        foreach (string layer in (string[])["common/", "Production/", "orders/"])
            await Client.Auth.GrantPermissionAsync("orders", EtcdPermissionType.Read, EtcdRange.Prefix(Prefix + layer), null, Token);

        Assert.All([folder.File("good.json"), null], file => Assert.EndsWith(
            $"grant-permission ROLE read {Prefix}orders@Production/ --prefix", Assert.Throws<EtcdConfigurationException>(() => Start(file)).Message, StringComparison.Ordinal));

        IConfigurationRoot Start(string? file) => Build(
            source => source.AddLayers(Prefix, new HostingEnvironment { ApplicationName = "orders", EnvironmentName = "Production" }).LastKnownGoodFile = file,
            _orders);
    }

    private static Task<EtcdWatchBatch> NextAsync(EtcdWatcher watcher) => watcher.FirstAsync(Token).AsTask().WaitAsync(Patience, Token);

    // The first change proves that the watch is open.
    private async Task<IConfigurationRoot> FollowAsync(string connection)
    {
        IConfigurationRoot root = Follow(source => source.LoggerFactory = _log.Factory, connection);
        await PutAsync("Limit", "1");
        await UntilAsync(() => root["Limit"] == "1");
        return root;
    }

    private async Task RequireReportAsync(IConfigurationRoot root, string reason)
    {
        await PutAsync("Limit", "2");
        await UntilAsync(() => _log.Warnings.Any() || root["Limit"] != "1");
        Assert.Equal("1", root["Limit"]);
        Assert.Contains(reason, Assert.Single(_log.Warnings), StringComparison.Ordinal);
    }
}
