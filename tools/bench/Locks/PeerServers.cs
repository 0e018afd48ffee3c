using System.Diagnostics;
using System.Net.Sockets;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Medallion.Threading;
using Medallion.Threading.Postgres;
using Medallion.Threading.Redis;
using Npgsql;
using StackExchange.Redis;

namespace Etcd.Bench.Locks;

/// <summary>PostgreSQL or Redis on loopback, with their DistributedLock providers at their defaults. Disposal stops them.</summary>
internal sealed class PeerServers : IDisposable
{
    private const int RedisServers = 3;

    private static readonly TimeSpan StartDeadline = TimeSpan.FromSeconds(60);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("bench-locks-");
    private readonly List<Process> _servers = [];
    private readonly List<IDisposable> _connections = [];

    /// <summary>Starts one PostgreSQL server, for advisory locks.</summary>
    public async Task<IDistributedLockProvider[]> StartPostgresAsync(int clients, CancellationToken stop)
    {
        // Debian keeps the server's programs off the PATH.
        const string debian = "/usr/lib/postgresql";
        string bin = Directory.Exists(debian) ? Directory.GetDirectories(debian).Select(version => version + "/bin/").LastOrDefault(Directory.Exists) ?? "" : "";
        // PostgreSQL refuses to run as root.
        string? user = Environment.IsPrivilegedProcess ? "nobody" : null;
        if (user is not null)
            await RunAsync("chown", null, [user, _folder.FullName], stop).ConfigureAwait(false);
        string data = Path.Combine(_folder.FullName, "data");
        await RunAsync(bin + "initdb", user, ["--pgdata", data, "--username=bench", "--auth=trust", "--no-sync"], stop).ConfigureAwait(false);
        int port = RunningServer.FreePorts(1)[0];
        _servers.Add(Start(bin + "postgres", user, ["-D", data, "-h", "127.0.0.1", "-p", $"{port}", "-k", "", "-c", "max_connections=300"]));
        string address = $"Host=127.0.0.1;Port={port};Username=bench;Database=postgres";
        await UntilUpAsync(async () =>
        {
            await using var connection = new NpgsqlConnection(address + ";Pooling=false");
            await connection.OpenAsync(stop).ConfigureAwait(false);
        }, stop).ConfigureAwait(false);
        return [.. Enumerable.Range(0, clients).Select(i => new PostgresDistributedSynchronizationProvider($"{address};Application Name=client-{i}"))];
    }

    /// <summary>Starts independent Redis servers, for RedLock.</summary>
    public async Task<IDistributedLockProvider[]> StartRedisAsync(int clients, CancellationToken stop)
    {
        int[] ports = RunningServer.FreePorts(RedisServers);
        foreach (int port in ports)
        {
            _servers.Add(Start("redis-server", null, ["--bind", "127.0.0.1", "--port", $"{port}", "--save", ""]));
            await UntilUpAsync(async () =>
            {
                using var probe = new TcpClient();
                await probe.ConnectAsync("127.0.0.1", port, stop).ConfigureAwait(false);
            }, stop).ConfigureAwait(false);
        }

        var providers = new IDistributedLockProvider[clients];
        for (int i = 0; i < clients; i++)
        {
            ConnectionMultiplexer[] own = await Task.WhenAll(ports.Select(port => ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{port}"))).ConfigureAwait(false);
            _connections.AddRange(own);
            providers[i] = new RedisDistributedSynchronizationProvider(own.Select(connection => connection.GetDatabase()));
        }

        return providers;
    }

    public void Dispose()
    {
        _connections.ForEach(connection => connection.Dispose());
        NpgsqlConnection.ClearAllPools();
        foreach (Process server in _servers)
        {
            server.Kill(entireProcessTree: true);
            server.WaitForExit();
            server.Dispose();
        }

        _folder.Delete(recursive: true);
    }

    private async Task UntilUpAsync(Func<Task> probe, CancellationToken stop)
    {
        var waited = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                await probe().ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is SocketException or NpgsqlException)
            {
                if (_servers[^1].HasExited || waited.Elapsed > StartDeadline)
                    throw new LoadFailedException($"{_servers[^1].StartInfo.FileName} did not start: {e.Message}");
                await Task.Delay(50, stop).ConfigureAwait(false);
            }
        }
    }

    private async Task RunAsync(string program, string? user, string[] arguments, CancellationToken stop)
    {
        using Process process = Start(program, user, arguments);
        await process.WaitForExitAsync(stop).ConfigureAwait(false);
        if (process.ExitCode != 0)
            throw new LoadFailedException($"{program} {string.Join(' ', arguments)} exited with {process.ExitCode}");
    }

    private Process Start(string program, string? user, string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            UserName = user,
            WorkingDirectory = _folder.FullName,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        try
        {
            Process process = Process.Start(start)!;
            process.BeginOutputReadLine();
            process.BeginErrorReadLine();
            return process;
        }
        catch (System.ComponentModel.Win32Exception e)
        {
            throw new SetupException($"{program} cannot be started: {e.Message}. Install Debian's postgresql and redis-server, or leave it out with --systems.");
        }
    }
}
