using Etcd.Client;
using Etcd.DistributedLock;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Testing.Tests.Services;

/// <summary>Goal: the DistributedLock provider works with the recommended grants, and changes no key unless it is told to.</summary>
public sealed class DistributedLockPrefixTests(ServiceUser etcd) : IClassFixture<ServiceUser>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("report")]
    [InlineData("[service]/report")]
    [InlineData("Orders/report")]
    [InlineData("")]
    public async Task With_the_prefix_a_service_can_use_every_name(string name)
    {
        using IHost one = Build(etcd.ConnectionString, static services => services.AddEtcdDistributedLock(prefix: "[service]/"));
        // A library may add the provider too, before or after the application.
        using IHost other = Build(
            etcd.ConnectionString,
            static services => services.AddEtcdDistributedLock().AddEtcdDistributedLock(prefix: "[service]/").AddEtcdDistributedLock());

        await using IDistributedSynchronizationHandle mutex = await Of(one).AcquireLockAsync(name, null, Cancel);
        await using IDistributedSynchronizationHandle reader = await Of(one).AcquireReadLockAsync(name, null, Cancel);
        await using IDistributedSynchronizationHandle slot = await Of(one).AcquireSemaphoreAsync(name, 1, null, Cancel);

        Assert.Null(await Of(other).TryAcquireLockAsync(name, default, Cancel));
        Assert.Null(await Of(other).TryAcquireWriteLockAsync(name, default, Cancel));
        Assert.Null(await Of(other).TryAcquireSemaphoreAsync(name, 1, default, Cancel));
    }

    [Fact]
    public async Task Without_the_prefix_the_grant_does_not_cover_a_hashed_name()
    {
        using IHost host = Build(etcd.ConnectionString, static services => services.AddEtcdDistributedLock());

        EtcdAuthException denial = await Assert.ThrowsAsync<EtcdAuthException>(async () => await Of(host).AcquireLockAsync("[service]/report", null, Cancel));

        Assert.Equal(Protocol.Errors.EtcdErrorId.PermissionDenied, denial.ErrorId);
        Assert.Contains("AddEtcdDistributedLock(prefix: \"[service]/\")", denial.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_second_prefix_is_refused()
    {
        IServiceCollection services = new ServiceCollection().AddEtcdDistributedLock(prefix: "a/").AddEtcdDistributedLock(prefix: "a/");

        InvalidOperationException refused = Assert.Throws<InvalidOperationException>(() => services.AddEtcdDistributedLock(prefix: "b/"));

        Assert.Contains("'a/'", refused.Message, StringComparison.Ordinal);
    }

    // Without a prefix, these are the names of 0.3.0.
    [Theory]
    [InlineData(null, "report", "report")]
    [InlineData(null, "[service]-report", "Orders-report")]
    [InlineData(null, "a/b", "a_b-wUzdwDP2S53qgOpnXPKAoBXmclFgkKViZ4EVPcaP6hE")]
    [InlineData(null, "[service]/report", "Orders_report-ycD3D8ZXRfnOrOh2VeQ18EclSo_fegMzV37S4rcmB3M")]
    [InlineData("[service]/", "report", "Orders/report")]
    public async Task A_name_has_a_fixed_key(string? prefix, string name, string stored)
    {
        using IHost host = Build(etcd.Server.ConnectionString, services => services.AddEtcdDistributedLock(prefix: prefix));
        IEtcdLocks locks = host.Services.GetRequiredService<IEtcdLocks>();

        await using EtcdLock mutex = await locks.AcquireAsync(stored, Cancel);
        await using EtcdLock reader = await locks.AcquireReadAsync(stored, Cancel);
        await using EtcdLock slot = await locks.AcquireSemaphoreAsync(stored, 1, Cancel);

        Assert.Null(await Of(host).TryAcquireLockAsync(name, default, Cancel));
        Assert.Null(await Of(host).TryAcquireWriteLockAsync(name, default, Cancel));
        Assert.Null(await Of(host).TryAcquireSemaphoreAsync(name, 1, default, Cancel));
    }

    private static EtcdDistributedSynchronizationProvider Of(IHost host) =>
        host.Services.GetRequiredService<EtcdDistributedSynchronizationProvider>();

    private static IHost Build(string connectionString, Action<IServiceCollection> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = ServiceUser.Service });
        builder.AddEtcdClient("etcd", settings => settings.ConnectionString = connectionString);
        add(builder.Services);
        return builder.Build();
    }
}
