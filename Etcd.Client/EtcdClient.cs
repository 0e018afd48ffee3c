using Etcd.Protocol.Testing;
using Etcd.Protocol.Usagepb;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// A client of an etcd cluster; see <see cref="IEtcdClient"/>. The constructor does not connect. Disposal ends all calls, watches and lease renewals.
/// Sessions that are still open are lost, and their leases expire.
/// </summary>
/// <example>
/// <code>
/// await using var client = new EtcdClient("http://localhost:2379");
/// await client.Kv.PutAsync("greeting", "hello");
/// Console.WriteLine((await client.Kv.GetAsync("greeting"))?.Value);
/// </code>
/// </example>
public sealed class EtcdClient : IEtcdClient, IDisposable
{
    private readonly EtcdConnection _connection;
    private readonly NamespacedClient _view;

    /// <summary>Creates a client from a connection string; see <see cref="EtcdClientOptions.Parse"/>.</summary>
    /// <exception cref="FormatException">The connection string is malformed.</exception>
    /// <exception cref="ArgumentException">An option has an invalid value.</exception>
    public EtcdClient(string connectionString)
        : this(EtcdClientOptions.Parse(connectionString))
    {
    }

    /// <summary>Creates a client.</summary>
    /// <param name="options">The client's options. They are copied.</param>
    /// <param name="loggerFactory">Creates the logger, with category Etcd.Client; null for no logging.</param>
    /// <exception cref="ArgumentException">The options are invalid; the message lists every problem.</exception>
    public EtcdClient(EtcdClientOptions options, ILoggerFactory? loggerFactory = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        string prefix = WorkNames.Literal(options.Namespace ?? "", nameof(options));
        _connection = new EtcdConnection(options, loggerFactory);
        _view = new NamespacedClient(_connection, prefix);
    }

    /// <inheritdoc/>
    public IEtcdKv Kv => _view.Kv;

    /// <inheritdoc/>
    public IEtcdWatch Watch => _view.Watch;

    /// <inheritdoc/>
    public IEtcdLeases Leases => _view.Leases;

    /// <inheritdoc/>
    public IEtcdCluster Cluster => _view.Cluster;

    /// <inheritdoc/>
    public IEtcdMaintenance Maintenance => _view.Maintenance;

    /// <inheritdoc/>
    public IEtcdAuth Auth => _view.Auth;

    /// <inheritdoc/>
    public IEtcdClient WithNamespace(EtcdKey prefix) => _view.WithNamespace(prefix);

    /// <summary>
    /// Creates an invoker for the generated gRPC clients in Etcd.Protocol.Etcdserverpb, for callers that need the raw messages. It
    /// uses this client's connections, credentials, timeouts and retries, but not its namespace; calls fail with
    /// <see cref="EtcdException"/>. Streams are not resumed.
    /// </summary>
    /// <param name="endpoint">The only endpoint to call, without retries; null (the default) for any.</param>
    /// <example>
    /// <code>
    /// await using var etcd = new EtcdClient("http://localhost:2379");
    /// var members = new Cluster.ClusterClient(etcd.CreateCallInvoker());
    /// MemberListResponse list = await members.MemberListAsync(new MemberListRequest());
    /// </code>
    /// </example>
    public CallInvoker CreateCallInvoker(string? endpoint = null) => new ClientCallInvoker(_connection, endpoint);

    /// <summary>
    /// Lists the existing users as whom this client's external token may act, in the order of the members' rules. Choose one with
    /// <see cref="EtcdClientOptions.Username"/>.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Empty if the client has no external token, authentication is off, or the member runs etcd.</returns>
    /// <exception cref="EtcdAuthException">The member refuses the client's credentials, or none of the token's users exists.</exception>
    public async ValueTask<IReadOnlyList<string>> GetTokenUsersAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            TokenUsersResponse response =
                await _connection.CallExecutor.CallAsync(RpcMethods.TokenUsers, new TokenUsersRequest(), null, cancellationToken)
                    .ConfigureAwait(false);
            return [.. response.Users];
        }
        catch (EtcdException e) when (e.Code == StatusCode.Unimplemented)
        {
            return [];
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    /// <summary>Blocks until <see cref="DisposeAsync"/> has ended, for a container that is disposed of synchronously.</summary>
    public void Dispose() => _connection.Time.Block(DisposeAsync());
}
