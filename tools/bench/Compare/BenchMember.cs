using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Etcd.Bench.Compare;

/// <summary>
/// One process of a side's server, with its own ports and data folder. It can be killed and restarted. Both sides get the same flags. Dispose stops
/// it and deletes its data but keeps its log.
/// </summary>
internal sealed partial class BenchMember : IDisposable
{
    private const int SignalTerminate = 15;
    private const int SignalContinue = 18;
    private const int SignalStop = 19;
    private const int LogLinesShown = 20;
    private static readonly TimeSpan StopDeadline = TimeSpan.FromSeconds(15);

    private readonly string _executable;
    private readonly string _folder;
    private readonly string _log;
    private readonly string[] _flags;
    private readonly IMemberHost _host;
    private Process _process;

    public BenchMember(
        string executable, string folder, string name, int port, int peerPort, int advertisedPeerPort, string initialCluster,
        IReadOnlyList<string> flags, IMemberHost? host = null, string scheme = "http")
    {
        _host = host ?? LoopbackHost.Instance;
        _executable = executable;
        _folder = folder;
        _log = folder + ".log";
        Name = name;
        Port = port;
        if (Directory.Exists(folder))
            Directory.Delete(folder, recursive: true);
        string client = $"{scheme}://127.0.0.1:{port}";
        _flags = ["--name", name, "--data-dir", folder,
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", $"{scheme}://{_host.PeerAddress}:{peerPort}",
            "--initial-advertise-peer-urls", $"{scheme}://{_host.PeerAddress}:{advertisedPeerPort}",
            "--initial-cluster", initialCluster, .. flags];
        _process = Launch();
    }

    public string Name { get; }

    public string Folder => _folder;

    public int Port { get; }

    public int ProcessId => _process.Id;

    public bool HasExited => _process.HasExited;

    public bool IsPaused => !HasExited && File.ReadAllText($"/proc/{ProcessId}/status").Contains("(stopped)", StringComparison.Ordinal);

    /// <summary>Returns the exit code and the end of the log.</summary>
    public string Describe()
    {
        string state = _process.HasExited ? $" (exited with {_process.ExitCode})" : "";
        string end = File.Exists(_log) ? string.Join('\n', File.ReadLines(_log).TakeLast(LogLinesShown)) : "";
        return $"the end of {_log}{state}:\n{end}";
    }

    /// <summary>Kills the process without waiting.</summary>
    public void Kill() => _process.Kill();

    /// <summary>Kills the process and waits until it has ended.</summary>
    public void KillAndWait()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    /// <summary>Whether the port accepts connections. Cheap, since the server is starting up meanwhile.</summary>
    public bool IsListening()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var connected = new ManualResetEventSlim();
        using var attempt = new SocketAsyncEventArgs { RemoteEndPoint = new IPEndPoint(IPAddress.Loopback, Port) };
        attempt.Completed += (_, _) => connected.Set();
        // Avoid the overloads that throw while the port is closed.
        if (socket.ConnectAsync(attempt))
            connected.Wait();

        return attempt.SocketError == SocketError.Success;
    }

    /// <summary>Starts the process again with its data, once it has ended.</summary>
    /// <param name="flags">Additional flags, for this start only.</param>
    public void Restart(params string[] flags)
    {
        _process.WaitForExit();
        _process.Dispose();
        _process = Launch(flags);
    }

    /// <summary>Keeps the process from running until <see cref="Resume"/>.</summary>
    public void Pause() => Signal(SignalStop);

    public void Resume() => Signal(SignalContinue);

    /// <summary>Asks the process to stop, without waiting.</summary>
    public void RequestStop()
    {
        Signal(SignalTerminate);
        // A paused process handles no signal.
        Resume();
    }

    public void Dispose()
    {
        RequestStop();
        if (!_process.WaitForExit(StopDeadline))
            _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        if (Directory.Exists(_folder))
            Directory.Delete(_folder, recursive: true);
    }

    private void Signal(int signal)
    {
        if (!_process.HasExited)
            _ = Kill(_process.Id, signal);
    }

    private Process Launch(params string[] flags) => _host.Start(_executable, [.. _flags, .. flags], _log);

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int Kill(int processId, int signal);
}
