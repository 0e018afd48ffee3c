using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Output;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Etcd.Ctl.Connection;

/// <summary>
/// A command's connection to the cluster, and its output settings. It exposes the raw messages of etcd's protocol, because the json
/// and protobuf formats show all their fields. Connects on the first call.
/// </summary>
internal sealed class ServerConnection : IAsyncDisposable
{
    private readonly Invocation _call;
    private readonly CallLog _log;
    private CallInvoker? _invoker;

    private ServerConnection(Invocation call, ConnectionSettings settings)
    {
        _call = call;
        Settings = settings;
        Client = new EtcdClient(settings.Options, DebugLog.Of(call));
        _log = new CallLog(call.Terminal.Error, string.Join(',', settings.Endpoints), settings.RequestBytesMax);
        Style = new OutputOptions(call.Get(GlobalFlags.Of(call).WriteOut), call.Get(GlobalFlags.Of(call).Hex));
        if (call.Command is ClientCommand command && command.KeysOf(call).Any(static key => key.Contains("[service]", StringComparison.OrdinalIgnoreCase)))
            call.Terminal.Error.WriteLine("Warning: etcdctl does not replace [service] with the name of a service");
    }

    /// <summary>The connection settings.</summary>
    public ConnectionSettings Settings { get; }

    /// <summary>The client, for operations that take more than one request: locks, sessions, snapshots.</summary>
    public EtcdClient Client { get; }

    /// <summary>The output options.</summary>
    public OutputOptions Style { get; }

    /// <summary>Requests for keys.</summary>
    public KV.KVClient Keys => new(Invoker);

    /// <summary>Requests for leases.</summary>
    public Lease.LeaseClient Leases => new(Invoker);

    /// <summary>Watches.</summary>
    public Watch.WatchClient Watches => new(Invoker);

    /// <summary>Requests for members.</summary>
    public Protocol.Etcdserverpb.Cluster.ClusterClient Members => new(Invoker);

    /// <summary>Requests for maintenance.</summary>
    public Maintenance.MaintenanceClient Maintenance => new(Invoker);

    /// <summary>Requests for users and roles.</summary>
    public Auth.AuthClient Auth => new(Invoker);

    /// <summary>This server's own service for revision times and the archive. Failures are not logged: other servers lack it.</summary>
    public Protocol.Historypb.History.HistoryClient History => new(Client.CreateCallInvoker());

    private CallInvoker Invoker => _invoker ??= Client.CreateCallInvoker().Intercept(_log);

    /// <summary>Prepares the connection that a command's flags ask for.</summary>
    /// <exception cref="CommandFailedException">The flags contradict each other, or name what does not exist.</exception>
    public static ServerConnection Open(Invocation call) => new(call, ConnectionSettings.Of(call));

    /// <summary>As <see cref="Open"/>, but if there are other endpoints, a member that cannot serve ends its streams instead of falling silent.</summary>
    public static ServerConnection OpenForWatches(Invocation call)
    {
        var settings = ConnectionSettings.Of(call);
        settings.Options.RequireLeader = settings.Endpoints.Count > 1;
        return new(call, settings);
    }

    /// <summary>An invoker that calls only one endpoint, given as in <see cref="ConnectionSettings.Endpoints"/>.</summary>
    public CallInvoker At(string endpoint) => Client.CreateCallInvoker(Settings.AddressOf(endpoint)).Intercept(_log);

    /// <summary>Awaits a client operation that takes several calls, and logs its failure like that of a single call.</summary>
    public async Task<T> WaitAsync<T>(ValueTask<T> work)
    {
        try
        {
            return await work;
        }
        catch (EtcdException e)
        {
            _log.LogFailure("", ErrorMessages.StatusTextOf(e), e.Limit);
            throw;
        }
    }

    /// <summary>Whether a stream has failed only for its token, as after a restart. The client signs in again for the next one.</summary>
    public bool CanSignInAfter(string error) => (Settings.Options.Username ?? Settings.Options.TokenFile) is not null
        && new[] { EtcdErrors.InvalidAuthToken, EtcdErrors.AuthOldRevision, EtcdErrors.UserEmpty }.Any(e => error.EndsWith(e.Text, StringComparison.Ordinal));

    /// <summary>Runs an idempotent streaming call at one endpoint after another, until one is available.</summary>
    public async Task FailOverAsync(Func<Task> stream)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await stream();
                return;
            }
            catch (EtcdUnavailableException) when (attempt < Settings.Endpoints.Count)
            {
                // Not only refusals: to a write that races with one, it looks like a lost connection.
            }
        }
    }

    /// <summary>Writes a command's output in the requested format.</summary>
    public void Print(CommandOutput commandOutput) => commandOutput.Write(Style.Format, _call.Terminal.Output);

    public ValueTask DisposeAsync() => Client.DisposeAsync();
}
