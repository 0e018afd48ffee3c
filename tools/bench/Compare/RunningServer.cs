using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Etcd.Bench.Load;

namespace Etcd.Bench.Compare;

/// <summary>
/// A side's server: one process, or a cluster that communicates over loopback, on free ports. Dispose stops all processes and deletes their data but
/// keeps their logs.
/// </summary>
internal sealed class RunningServer : IDisposable
{
    /// <summary>The flag for loads that may write more than the default quota of 2 GiB.</summary>
    public const string LargeQuota = "--quota-backend-bytes=8589934592";

    /// <summary>The seconds of load for each member before a measurement. .NET compiles what a server runs often, and members share the processors.</summary>
    public const int WarmUpSeconds = 12;

    private static readonly TimeSpan HealthyDeadline = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly BenchMember[] _members;
    private readonly DelayProxy[] _distances;

    private RunningServer(
        Side side, int members, string workFolder, string label, TimeSpan roundTrip, IReadOnlyList<string> flags, Func<string, IMemberHost>? hostOf)
    {
        Side = side;
        int[] ports = FreePorts(2 * members);
        int[] peers = ports[members..];
        _distances = roundTrip > TimeSpan.Zero ? [.. peers.Select(port => new DelayProxy(port, roundTrip / 2))] : [];
        int[] advertised = _distances.Length > 0 ? [.. _distances.Select(distance => distance.Port)] : peers;
        string[] names = [.. Enumerable.Range(0, members).Select(i => $"bench{i}")];
        string initial = string.Join(',', names.Select((name, i) => $"{name}=http://127.0.0.1:{advertised[i]}"));
        string[] folders = [.. names.Select((_, i) => Path.Combine(workFolder, members == 1 ? label : $"{label}-{i}"))];
        _members = [.. names.Select((name, i) => new BenchMember(
            side.Executable, folders[i], name, ports[i], peers[i], advertised[i], initial, flags, hostOf?.Invoke(folders[i])))];
    }

    public Side Side { get; }

    public IReadOnlyList<BenchMember> Members => _members;

    public IReadOnlyList<int> ProcessIds => [.. _members.Select(member => member.ProcessId)];

    /// <summary>Starts a side's server.</summary>
    /// <param name="side">The side.</param>
    /// <param name="members">The number of its members.</param>
    /// <param name="workFolder">The folder for data and logs.</param>
    /// <param name="label">The name of its data and logs there.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <param name="roundTrip">How long a message to another member and its answer take on their way; not at all by default.</param>
    /// <param name="flags">Further flags of the server.</param>
    /// <param name="hostOf">Returns the environment for the member with a data directory; a plain child process by default.</param>
    /// <exception cref="LoadFailedException">The server did not become healthy. The message contains the end of its log.</exception>
    public static RunningServer StartHealthy(
        Side side, int members, string workFolder, string label, CancellationToken cancellationToken, TimeSpan roundTrip = default,
        IReadOnlyList<string>? flags = null, Func<string, IMemberHost>? hostOf = null)
    {
        var server = new RunningServer(side, members, workFolder, label, roundTrip, flags ?? [], hostOf);
        try
        {
            server.WaitForLeader(cancellationToken);
            return server;
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    public static void DisposeAll(List<RunningServer> servers)
    {
        // First, so that no process stays if a folder cannot be deleted.
        servers.ForEach(server => server.RequestStop());
        servers.ForEach(server => server.Dispose());
    }

    /// <summary>The ports to send the load to, the leader's first.</summary>
    public IReadOnlyList<int> Ports(LoadTarget target)
    {
        int leader = WaitForLeader(CancellationToken.None).Port;
        return target == LoadTarget.Leader ? [leader] : [leader, .. _members.Select(m => m.Port).Where(port => port != leader)];
    }

    /// <summary>Waits until all members agree on the leader and on the latest revision.</summary>
    public BenchMember WaitForLeader(CancellationToken cancellationToken)
    {
        var waited = Stopwatch.StartNew();
        while (true)
        {
            if (Leader(cancellationToken) is BenchMember leader)
                return leader;
            if (_members.Any(member => member.HasExited) || waited.Elapsed > HealthyDeadline)
                throw Explain("the server did not become healthy");
            cancellationToken.WaitHandle.WaitOne(PollInterval);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Adds the end of the server's log to a failure.</summary>
    public LoadFailedException Explain(string failure) =>
        new($"{failure}; {string.Join('\n', _members.Select(member => member.Describe()))}");

    /// <summary>Lets the members run for the step, and pauses them after it.</summary>
    public void RunOnlyFor(Action step)
    {
        Array.ForEach(_members, member => member.Resume());
        step();
        Array.ForEach(_members, member => member.Pause());
    }

    /// <summary>Asks all members to stop, without waiting.</summary>
    public void RequestStop()
    {
        foreach (BenchMember member in _members)
            member.RequestStop();
    }

    public void Dispose()
    {
        // All at once: a member that waits for the others would otherwise time out.
        RequestStop();
        foreach (BenchMember member in _members)
            member.Dispose();
        foreach (DelayProxy distance in _distances)
            distance.Dispose();
    }

    private BenchMember? Leader(CancellationToken cancellationToken)
    {
        MemberStatus?[] all = [.. _members.Select(member => GrpcCall.Status(member.Port, cancellationToken))];
        bool agreed = all.All(status => status is not null && status.Leader != 0)
            && all.Select(status => (status!.Leader, status.Revision)).Distinct().Count() == 1;
        return agreed ? _members[Array.FindIndex(all, status => status!.Id == status.Leader)] : null;
    }

    internal static int[] FreePorts(int count)
    {
        var listeners = Enumerable.Range(0, count).Select(_ => new TcpListener(IPAddress.Loopback, 0)).ToList();
        try
        {
            listeners.ForEach(listener => listener.Start());
            return [.. listeners.Select(listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        }
        finally
        {
            listeners.ForEach(listener => listener.Dispose());
        }
    }
}
