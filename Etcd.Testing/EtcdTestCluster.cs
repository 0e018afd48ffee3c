using Etcd.Client;
using Etcd.Server.Primitives;
using Etcd.Testing.Faults;

namespace Etcd.Testing;

/// <summary>
/// A real etcd cluster for tests: several members inside the test process. Each can be killed, paused or partitioned, to test how an
/// application handles the loss of a member or of the leader.
/// </summary>
/// <example>
/// <code>
/// await using EtcdTestCluster etcd = await EtcdTestCluster.StartAsync();
/// await using EtcdClient client = etcd.CreateClient();
/// EtcdTestServer stopped = await etcd.StopLeaderAsync();
/// EtcdTestServer next = await etcd.GetLeaderAsync();
/// await client.Kv.PutAsync("greeting", "hello");
/// await stopped.RestartAsync();
/// </code>
/// </example>
public sealed class EtcdTestCluster : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    private readonly EtcdTestServerOptions _options;
    private readonly string _directory;
    private readonly TestCertificates? _certificates;
    private EtcdTestServer[] _members = [];

    private EtcdTestCluster(EtcdTestServerOptions options)
    {
        _options = options;
        _directory = options.DataDirectory ?? Directory.CreateTempSubdirectory("etcd-test-").FullName;
        _certificates = EtcdTestServer.CreateCertificates(options, _directory);
    }

    /// <summary>The members.</summary>
    public IReadOnlyList<EtcdTestServer> Members => _members;

    /// <summary>The connection string for all members; see <see cref="EtcdTestServer.ConnectionString"/>.</summary>
    public string ConnectionString => Access.ConnectionString;

    private string PeerPortsFile => Path.Combine(_directory, "peer-ports");

    private ClientAccess Access => new(_options, _certificates, [.. _members.Select(member => member.Url)]);

    /// <summary>Starts a cluster and returns once it serves requests.</summary>
    /// <param name="options">Options for each member; null for the defaults.</param>
    /// <param name="members">The number of members, 3 by default.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    public static async Task<EtcdTestCluster> StartAsync(
        EtcdTestServerOptions? options = null, int members = 3, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(members);
        var cluster = new EtcdTestCluster(options ?? new EtcdTestServerOptions());
        try
        {
            await cluster.BeginAsync(members, cancellationToken).ConfigureAwait(false);
            await cluster.Access.EnableUsersAsync(cancellationToken).ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Creates a client for all members. The caller must dispose of it.</summary>
    public EtcdClient CreateClient() => new(CreateClientOptions());

    /// <summary>Creates the options of a client for all members, to be changed by the test.</summary>
    public EtcdClientOptions CreateClientOptions() => Access.CreateOptions();

    /// <summary>Adds a user who may use a range of keys; see <see cref="EtcdTestServer.AddUserAsync"/>.</summary>
    /// <param name="user">The user's name.</param>
    /// <param name="password">The password.</param>
    /// <param name="range">The keys.</param>
    /// <param name="permission">What the user may do with them. Everything by default.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>A connection string for this user.</returns>
    public Task<string> AddUserAsync(
        string user,
        string password,
        EtcdRange range,
        EtcdPermissionType permission = EtcdPermissionType.ReadWrite,
        CancellationToken cancellationToken = default) => Access.AddUserAsync(user, password, range, permission, cancellationToken);

    /// <summary>Deletes all keys and revokes all leases, so that tests can share a cluster.</summary>
    public Task ResetAsync(CancellationToken cancellationToken = default) => Access.ResetAsync(cancellationToken);

    /// <summary>Waits until a majority follows one leader, and returns it. Paused and partitioned members do not count.</summary>
    public async Task<EtcdTestServer> GetLeaderAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            if (FindLeader() is { } leader)
                return leader;
            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Kills the leader; see <see cref="EtcdTestServer.KillAsync"/>.</summary>
    /// <returns>The stopped member. <see cref="EtcdTestServer.RestartAsync"/> starts it again.</returns>
    public async Task<EtcdTestServer> StopLeaderAsync(CancellationToken cancellationToken = default)
    {
        EtcdTestServer leader = await GetLeaderAsync(cancellationToken).ConfigureAwait(false);
        await leader.KillAsync().ConfigureAwait(false);
        return leader;
    }

    /// <summary>Stops all members and deletes their data, unless <see cref="EtcdTestServerOptions.DataDirectory"/> was set.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await StopMembersAsync().ConfigureAwait(false);
        }
        finally
        {
            if (_options.DataDirectory is null && Directory.Exists(_directory))
                Directory.Delete(_directory, recursive: true);
        }
    }

    private EtcdTestServer? FindLeader()
    {
        MemberId[] followed = [.. _members.Select(member => member.ReachableMember?.Leader ?? MemberId.None)];
        return Array.Find(_members, member =>
            member.ReachableMember is { } running && followed.Count(leader => leader == running.MemberId) > _members.Length / 2);
    }

    private string FolderOf(int member) => Path.Combine(_directory, $"member-{member}");

    private async Task BeginAsync(int count, CancellationToken cancellation)
    {
        // Members that have data know each other by their ports.
        int[]? known = File.Exists(PeerPortsFile)
            ? [.. (await File.ReadAllLinesAsync(PeerPortsFile, cancellation).ConfigureAwait(false)).Select(int.Parse)]
            : null;
        if (known is not null && known.Length != count)
            throw new InvalidOperationException($"The data in {_directory} belongs to {known.Length} members, not {count}.");
        for (int attempt = 1; ; attempt++)
        {
            int[] ports = FreePorts.Any(2 * count);
            int[] peerPorts = known ?? ports[count..];
            try
            {
                await File.WriteAllLinesAsync(PeerPortsFile, peerPorts.Select(port => $"{port}"), cancellation).ConfigureAwait(false);
                await StartMembersAsync(ports[..count], peerPorts, cancellation).ConfigureAwait(false);
                return;
            }
            catch (IOException) when (_options.Port == 0 && attempt < FreePorts.Attempts)
            {
                await StopMembersAsync().ConfigureAwait(false);
                foreach (string folder in Enumerable.Range(0, known is null ? count : 0).Select(FolderOf).Where(Directory.Exists))
                    Directory.Delete(folder, recursive: true);
            }
        }
    }

    private async Task StartMembersAsync(int[] ports, int[] peerPorts, CancellationToken cancellation)
    {
        string token = Guid.NewGuid().ToString("N");
        var dials = new PeerConnectionRegistry();
        _members = [.. ports.Select((_, i) => new EtcdTestServer(
            _options with { DataDirectory = FolderOf(i) }, _certificates, new ClusterMembership(i, peerPorts, token, dials)))];
        Array.ForEach(_members, member => member.Cluster = _members);
        // If one cannot start, the others would wait for it.
        using var failed = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task[] starts = [.. _members.Select((member, i) => member.StartOnAsync(_options.Port != 0 ? _options.Port + i : ports[i], failed.Token))];
        await foreach (Task start in Task.WhenEach(starts).ConfigureAwait(false))
        {
            if (!start.IsCompletedSuccessfully)
            {
                await failed.CancelAsync().ConfigureAwait(false);
                await Task.WhenAll(starts).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await start.ConfigureAwait(false);
            }
        }
    }

    private async Task StopMembersAsync() =>
        await Task.WhenAll(_members.Select(member => member.DisposeAsync().AsTask())).ConfigureAwait(false);
}
