using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;
using Grpc.Net.Client.Balancer;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Client.Tests.Naming;

/// <summary>Goal: any gRPC client finds a service by its name in etcd. Method: two servers that tell who they are, and a channel that knows no address.</summary>
public sealed class ResolverTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    [Fact]
    public async Task A_channel_goes_where_the_service_is_now()
    {
        EtcdClient client = NewClient();
        var endpoints = new EtcdEndpointManager(client, Prefix + "my service");
        await endpoints.AddAsync("a", await StartAsync(1), cancellationToken: Token);
        await endpoints.AddAsync("b", new EtcdServiceEndpoint("no address at all"), cancellationToken: Token);
        using ServiceProvider services = Services(client);
        using GrpcChannel channel = Open($"etcd:///{Prefix}my%20service", services);
        var kv = new KV.KVClient(channel);

        Assert.Equal(1, await AskAsync());
        await endpoints.UpdateAsync([new("a", null), new("c", await StartAsync(2))], cancellationToken: Token);
        await UntilAsync(async () => await AskAsync() == 2);

        async Task<long> AskAsync() => (await kv.PutAsync(new PutRequest(), cancellationToken: Token)).Header.Revision;
    }

    [Fact]
    public void An_address_without_a_service_is_refused()
    {
        using ServiceProvider services = Services(NewClient());

        Assert.Throws<ArgumentException>(() => Open("etcd:///", services));
    }

    private static ServiceProvider Services(IEtcdClient client) =>
        new ServiceCollection().AddSingleton<ResolverFactory>(new EtcdResolverFactory(client)).BuildServiceProvider();

    private static GrpcChannel Open(string address, IServiceProvider services) =>
        GrpcChannel.ForAddress(address, new GrpcChannelOptions { ServiceProvider = services, Credentials = ChannelCredentials.Insecure });

    private async Task<EtcdServiceEndpoint> StartAsync(long id) =>
        new(Keep(await ScriptedServer.StartAsync(new Named(id), Token)).Url["http://".Length..]);

    private sealed class Named(long id) : KV.KVBase
    {
        public override Task<PutResponse> Put(PutRequest request, ServerCallContext context) =>
            Task.FromResult(new PutResponse { Header = new ResponseHeader { Revision = id } });
    }
}
