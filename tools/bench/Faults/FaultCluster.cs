using Etcd.Bench.Compare;
using Etcd.Bench.Faults.Clients;
using Etcd.Bench.Faults.Injection;
using Etcd.Bench.Load;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Bench.Faults;

/// <summary>A fresh cluster for one run. Dispose kills the members and deletes their data, but keeps their logs.</summary>
internal sealed class FaultCluster(FaultCase faultCase, string workFolder) : IDisposable
{
    private const int PeerPort = 2380;

    // The default of our server and of etcd 3.6. etcd 3.5 keeps ten times as many entries, and would send no snapshot.
    private const string SnapshotCount = "--snapshot-count=10000";
    private const string LogRequests = "--experimental-warning-apply-duration=1us";

    private readonly List<IsolatedHost> _hosts = [];
    private readonly List<BenchMember> _members = [];
    private readonly List<MemberClient> _clients = [];

    public PeerNetwork Network { get; } = new();

    public IReadOnlyList<IsolatedHost> Hosts => _hosts;

    public IReadOnlyList<BenchMember> Members => _members;

    public IReadOnlyList<MemberClient> Clients => _clients;

    /// <summary>Starts the members, and waits until all of them serve.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        Fault fault = faultCase.Fault;
        for (int i = 0; i < faultCase.Size; i++)
        {
            SlowDisk? disk = fault.Affects(i) && fault.DiskCalls is { } calls ? new SlowDisk(calls, DataDirectory(i)) : null;
            _hosts.Add(new IsolatedHost(i, disk, PipesStderr(i)));
            _clients.Add(new MemberClient(_hosts[i].Namespace));
        }

        await Network.ConnectAsync(_hosts.Select(host => host.Namespace));
        string peers = string.Join(',', _hosts.Select((host, i) => $"m{i}=http://{host.PeerAddress}:{PeerPort}"));
        for (int i = 0; i < faultCase.Size; i++)
        {
            string[] flags = PipesStderr(i) ? [SnapshotCount, LogRequests] : [SnapshotCount];
            _members.Add(new BenchMember(
                faultCase.Side.Executable, DataDirectory(i), $"m{i}", MemberClient.Port, PeerPort, PeerPort, peers, flags, _hosts[i]));
        }

        await WaitUntilAllServeAsync(cancellationToken);
    }

    /// <summary>Returns whether the member serves before it exits or the time runs out.</summary>
    public async Task<bool> ServesEventuallyAsync(int member, CancellationToken cancellationToken)
    {
        return await Polling.UntilAsync(IsDecidedAsync, cancellationToken) && !_members[member].HasExited;

        async Task<bool> IsDecidedAsync() => _members[member].HasExited || await _clients[member].ServesAsync(cancellationToken);
    }

    public async Task WaitUntilAllServeAsync(CancellationToken cancellationToken)
    {
        for (int i = 0; i < _members.Count; i++)
        {
            if (!await ServesEventuallyAsync(i, cancellationToken))
                throw new LoadFailedException($"m{i} does not serve\n{_members[i].Describe()}");
        }
    }

    /// <summary>Transfers leadership to <see cref="Fault.Leader"/> unless it already leads, and returns the term.</summary>
    public async Task<ulong> EnsureLeaderAsync(CancellationToken cancellationToken)
    {
        ulong term = 0;
        return await Polling.UntilAsync(LeadsAsync, cancellationToken)
            ? term
            : throw new LoadFailedException($"m{Fault.Leader} did not become the leader");

        async Task<bool> LeadsAsync()
        {
            StatusResponse status = await _clients[Fault.Leader].StatusAsync(cancellationToken);
            term = status.RaftTerm;
            if (status.Leader == status.Header.MemberId)
                return true;

            // All but the current leader refuse.
            var move = new MoveLeaderRequest { TargetID = status.Header.MemberId };
            IEnumerable<Task> moves =
                _clients.Select(client => client.Maintenance.MoveLeaderAsync(move, MemberClient.Options(cancellationToken)).ResponseAsync);
            await Task.WhenAll(moves).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return false;
        }
    }

    public void Dispose()
    {
        // A graceful stop would wait for a fault that an interrupted run has left in place.
        _members.ForEach(member => member.Kill());
        _clients.ForEach(client => client.Dispose());
        _members.ForEach(member => member.Dispose());
        _hosts.ForEach(host => host.Dispose());
        Network.Dispose();
    }

    private bool PipesStderr(int member) => faultCase.Fault.PipesStderr && faultCase.Fault.Affects(member);

    private string DataDirectory(int member) => Path.Combine(workFolder, $"{faultCase.Label}-m{member}");
}
