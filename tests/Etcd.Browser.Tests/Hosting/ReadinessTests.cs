using Etcd.Browser.Hosting;
using Etcd.Client;
using Etcd.Testing;
using Microsoft.AspNetCore.Http;

namespace Etcd.Browser.Tests.Hosting;

/// <summary>The page is ready only if its connection settings work.</summary>
public sealed class ReadinessTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_wrong_password_or_an_untrusted_CA_is_not_ready_but_a_sign_in_page_is()
    {
        await using EtcdTestServer server = await EtcdTestServer.StartAsync(new() { UseTls = true, RootPassword = "secret" }, Cancel);

        Assert.Equal(200, await CheckAsync(static _ => { }));
        Assert.Equal(200, await CheckAsync(static store => store.Username = store.Password = null));
        Assert.Equal(503, await CheckAsync(static store => store.Password = "wrong"));
        Assert.Equal(503, await CheckAsync(static store => (store.Tls, store.Retry.MaxRetries) = (null, 0)));

        async Task<int> CheckAsync(Action<EtcdClientOptions> change)
        {
            EtcdClientOptions store = server.CreateClientOptions();
            change(store);
            return ((IStatusCodeHttpResult)await Readiness.CheckAsync(new() { Store = store }, Cancel)).StatusCode ?? 200;
        }
    }
}
