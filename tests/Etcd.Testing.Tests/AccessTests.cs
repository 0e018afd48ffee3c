using Etcd.Client;

namespace Etcd.Testing.Tests;

/// <summary>Goal: the clock, the certificates and the users of a test server are as real as the server.</summary>
public sealed class AccessTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>However long a test takes, and however often it is stopped in a debugger.</summary>
    [Fact]
    public async Task A_lease_lasts_until_the_clock_moves_and_sessions_are_renewed_by_it()
    {
        var clock = new FakeTimeProvider();
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new EtcdTestServerOptions { TimeProvider = clock }, Cancel);
        await using EtcdClient client = etcd.CreateClient();
        EtcdLeaseGrant lease = await client.Leases.GrantAsync(TimeSpan.FromSeconds(30), null, Cancel);
        await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(30), Cancel);

        for (int seconds = 15; seconds <= 45; seconds += 15)
        {
            Assert.NotNull(await client.Leases.TimeToLiveAsync(session.LeaseId, false, null, Cancel));
            Assert.Equal(seconds <= 30, await client.Leases.TimeToLiveAsync(lease.Id, false, null, Cancel) is not null);
            clock.Advance(TimeSpan.FromSeconds(15));
            await UntilAsync(async () => session.Remaining == TimeSpan.FromSeconds(29)
                && (seconds < 30 || await client.Leases.TimeToLiveAsync(lease.Id, false, null, Cancel) is null));
        }

        Assert.False(session.IsLost);
    }

    [Fact]
    public async Task Only_clients_with_the_certificates_are_served()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new EtcdTestServerOptions { RequireClientCertificate = true }, Cancel);
        await using EtcdClient client = etcd.CreateClient();
        EtcdClientOptions without = etcd.CreateClientOptions();
        (without.Tls!.CertFile, without.Tls.KeyFile, without.Timeout) = (null, null, TimeSpan.FromMilliseconds(500));
        await using var stranger = new EtcdClient(without);

        await client.Kv.PutAsync("a", "1", null, Cancel);

        Assert.StartsWith("https://", etcd.Url, StringComparison.Ordinal);
        await Assert.ThrowsAnyAsync<EtcdException>(async () => await stranger.Kv.GetAsync("a", null, Cancel));
    }

    [Fact]
    public async Task Users_survive_a_restart_and_a_second_server_on_the_same_data()
    {
        string folder = Directory.CreateTempSubdirectory("etcd-testing-").FullName;
        var options = new EtcdTestServerOptions { DataDirectory = folder, RootPassword = "secret" };
        try
        {
            await using (EtcdTestServer first = await EtcdTestServer.StartAsync(options, Cancel))
            {
                await using var user = new EtcdClient(await first.AddUserAsync("app", "p", EtcdRange.Prefix("app/"), cancellationToken: Cancel));
                await first.StopAsync();
                await first.RestartAsync(Cancel);
                await user.Kv.PutAsync("app/a", "1", null, Cancel);
                await Assert.ThrowsAnyAsync<EtcdException>(async () => await user.Kv.PutAsync("b", "1", null, Cancel));
            }

            await using EtcdTestServer second = await EtcdTestServer.StartAsync(options, Cancel);
            await using EtcdClient root = second.CreateClient();
            await using var nobody = new EtcdClient(second.Url);
            Assert.Equal("1", (await root.Kv.GetAsync("app/a", null, Cancel))?.Value.ToString());
            await Assert.ThrowsAnyAsync<EtcdException>(async () => await nobody.Kv.GetAsync("app/a", null, Cancel));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public async Task A_user_needs_a_root_password()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(null, Cancel);

        InvalidOperationException refused =
            await Assert.ThrowsAsync<InvalidOperationException>(() => etcd.AddUserAsync("app", "p", EtcdRange.All, cancellationToken: Cancel));
        Assert.Contains(nameof(EtcdTestServerOptions.RootPassword), refused.Message, StringComparison.Ordinal);
    }
}
