using Aspire.Hosting.Users;
using Etcd.Client;

namespace Etcd.Testing.Tests.Services;

/// <summary>
/// A server with authentication, and the user that docs/auth.md#a-user-for-each-service recommends for the service Orders:
/// <c>WithEtcdService(etcd, readWrite: ["orders/"])</c>.
/// </summary>
public sealed class ServiceUser : IAsyncLifetime
{
    public const string Service = "Orders";

    private const string User = "orders";

    public EtcdTestServer Server { get; private set; } = null!;

    public EtcdClient Root { get; private set; } = null!;

    public string ConnectionString { get; private set; } = "";

    public async ValueTask InitializeAsync()
    {
        Server = await EtcdTestServer.StartAsync(new() { RootPassword = "secret" });
        Root = Server.CreateClient();
        ConnectionString = await Server.AddUserAsync(User, "password", EtcdRange.Prefix("orders/"));
        var keys = new ServicePrefixes(Service, User, "config/");
        foreach (string prefix in keys.Read.Concat(keys.Layer("Production")).Concat(keys.Layer($"{Service}@Production")))
            await Root.Auth.GrantPermissionAsync(User, EtcdPermissionType.Read, EtcdRange.Prefix(prefix));
        foreach (string prefix in keys.ReadWrite(["[service]/"]))
            await Root.Auth.GrantPermissionAsync(User, EtcdPermissionType.ReadWrite, EtcdRange.Prefix(prefix));
    }

    public async ValueTask DisposeAsync()
    {
        await Root.DisposeAsync();
        await Server.DisposeAsync();
    }
}
