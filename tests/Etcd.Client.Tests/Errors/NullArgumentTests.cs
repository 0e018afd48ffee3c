using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Etcd.DistributedLock;
using Etcd.TestKit;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Client.Tests.Errors;

/// <summary>Goal: null where it is not allowed is refused at once, and named.</summary>
public sealed class NullArgumentTests(ClientServerFixture member) : IClassFixture<ClientServerFixture>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Every_public_method_of_the_client_refuses_null()
    {
        await using var client = new EtcdClient(member.Url);
        await using var locks = new EtcdLocks(client);
        await client.Kv.PutAsync("key", "value", null, Token);
        EtcdTxnResult committed = await client.Kv.CommitAsync(new EtcdTxn(), null, Token);
        await using EtcdSnapshotStream snapshot = await client.Maintenance.SnapshotAsync(cancellationToken: Token);

        await client.Kv.RunStmAsync(
            async transaction =>
            {
                await new NullArguments(typeof(EtcdClient).Assembly)
                    .With<IEtcdClient>(client).With(client.Kv).With(client.Watch).With(client.Leases).With(client.Cluster).With(client.Auth)
                    .With(client.Maintenance).With<IEtcdLocks>(locks).With(transaction).With(committed).With(snapshot)
                    .With((await client.Kv.GetAsync("key", null, Token))!).With<EtcdKey>("key").With<EtcdValue>("value")
                    .With(JsonTypeInfo.CreateJsonTypeInfo<string>(JsonSerializerOptions.Default))
                    .AssertRefusedAsync(least: 50);
                return 0;
            },
            cancellationToken: Token);
    }

    [Fact]
    public async Task Every_public_method_of_the_smaller_packages_refuses_null()
    {
        await using var client = new EtcdClient(member.Url);
        await using var locks = new EtcdLocks(client);

        await new NullArguments(typeof(EtcdDistributedSynchronizationProvider).Assembly).With<IEtcdLocks>(locks).AssertRefusedAsync(least: 3);
        await new NullArguments(typeof(EtcdDataProtectionBuilderExtensions).Assembly)
            .With(new ServiceCollection().AddDataProtection()).AssertRefusedAsync(least: 2);
    }
}
