using Grpc.Net.Client.Balancer;

namespace Etcd.Client;

/// <summary>
/// Lets gRPC channels find a service by its name in etcd, as Go's gRPC resolver does. <c>etcd:///services/orders</c> is the service that
/// <see cref="EtcdEndpointManager"/> manages as <c>services/orders</c>. Channels follow changes of the endpoints.
/// </summary>
/// <param name="client">The client to use. The channels do not dispose of it.</param>
/// <example>
/// <code>
/// services.AddSingleton&lt;ResolverFactory&gt;(new EtcdResolverFactory(client));
/// using var channel = GrpcChannel.ForAddress("etcd:///services/orders", new GrpcChannelOptions
/// {
///     ServiceProvider = services.BuildServiceProvider(),
///     Credentials = ChannelCredentials.Insecure,
/// });
/// </code>
/// </example>
public sealed class EtcdResolverFactory(IEtcdClient client) : ResolverFactory
{
    private readonly IEtcdClient _client = client ?? throw new ArgumentNullException(nameof(client));

    /// <summary>The URI scheme: etcd.</summary>
    public override string Name => "etcd";

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">The address names no service.</exception>
    public override Resolver Create(ResolverOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        string service = Uri.UnescapeDataString(options.Address.AbsolutePath).Trim('/');
        return new EtcdResolver(new EtcdEndpointManager(_client, service), options.DefaultPort, options.LoggerFactory.CreateLogger("Etcd.Client"));
    }
}
