using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Commands;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Google.Protobuf;
using Member = Etcd.Server.Membership.Member;

namespace Etcd.Simulation.Volumes;

/// <summary>The machines that should be members, and the commands that an operator and a client have for them.</summary>
internal sealed class Deployment(VolumeCluster cluster)
{
    private readonly List<(string Key, Task Response)> _writes = [];
    private int _keys;
    private int _size = cluster.FirstSize;

    public Host[] Hosts => [.. cluster.Hosts.Take(_size)];

    public Host? Leader => cluster.Hosts.Find(static host => host.Process?.Serving is { } member && member.Leader == member.MemberId);

    public static bool Has(ServerMember member, string key)
    {
        var found = new RangeResult();
        member.Store.Range(new RangeQuery { Key = Encoding.UTF8.GetBytes(key) }, found);
        return found.Kvs.Length > 0;
    }

    /// <summary>Starts the machines with --start-empty, which is removed afterwards.</summary>
    public void StartEmpty(Action start)
    {
        Array.ForEach(Hosts, static host => host.Flags = host.Flags with { StartEmpty = true });
        try
        {
            start();
        }
        finally
        {
            Array.ForEach(Hosts, static host => host.Flags = host.Flags with { StartEmpty = false });
        }
    }

    /// <summary><c>etcdutl archive keep</c>, for a member's history.</summary>
    public void Keep(string lineage)
    {
        var terminal = new HostProcess(cluster, new Host(cluster, "keep", VolumeCluster.UrlAt(200), Hosts[0].Flags));
        var archive = new ArchiveReader(new SimArchive(cluster, terminal), terminal.Host.Disk, terminal.Dependencies.Clock, static work => work());
        if (archive.Lineages().FirstOrDefault(l => l.Id.ToString() == lineage) is not { } own)
            return;

        cluster.Restores.OnChoice(RestoreChecker.ArchivedKeys(cluster), chosen: null);
        archive.Keep(own.Current.Name.ToString());
        cluster.Count(VolumePath.Kept);
    }

    public void Found()
    {
        cluster.Trace.Say("operator", $"founds {_size} members: auto-bootstrap {cluster.Flags.AutoBootstrap}, archive \"{cluster.Flags.Archive.Name}\"");
        Array.ForEach(Hosts, static host => host.Start());
        cluster.Require("founding", () => Hosts.All(static host => host.Process?.Serving is not null));
    }

    public void Write(long duration)
    {
        for (long until = cluster.Scheduler.Now + duration; cluster.Scheduler.Now < until;)
        {
            _ = Put(cluster.Random.Pick(Hosts));
            cluster.RunFor(Math.Min(until - cluster.Scheduler.Now, cluster.Random.LogUniform(20 * Scheduler.Millisecond, 1500 * Scheduler.Millisecond)));
        }
    }

    /// <summary>The voters that acknowledge a write now.</summary>
    public Host[] Ready()
    {
        (Host Host, Task? Response)[] puts = Array.ConvertAll(Hosts, host => (host, Put(host)));
        cluster.RunFor(700 * Scheduler.Millisecond);
        return [.. puts.Where(static p => p.Response is { IsCompletedSuccessfully: true } && p.Host.Process?.Serving is { IsLearner: false }).Select(static p => p.Host)];
    }

    /// <summary>Ends all faults, and waits until the machines are the voters of one cluster, and all acknowledge writes.</summary>
    public bool BecomesHealthy()
    {
        cluster.Calm();
        return cluster.RunUntil(() => Hosts.All(IsConnected) && Ready().Length == _size && Hosts.All(IsConnected), RepairOperator.ProofTime);

        bool IsConnected(Host host) => host.Process?.Serving is { } member && member.Members.Count == _size && member.Peers.ActivePeers == _size - 1;
    }

    /// <summary>Only a mistake may lose an acknowledged write.</summary>
    public void RequireAllWrites()
    {
        if (cluster.HasMistake)
            return;

        cluster.Count(VolumePath.Faultless);
        foreach ((int key, _) in _writes.Index().Where(static write => write.Item.Response.IsCompletedSuccessfully))
        {
            if (!Has(Hosts[key % _size].Process!.Serving!, _writes[key].Key))
                throw new SimulationFailure("lost write", $"{Hosts[key % _size].Name} lacks write {key}");
        }
    }

    /// <summary>Restarts a member with the deployment's flags, if it has others.</summary>
    public void Update(Host host)
    {
        string list = cluster.Flags.AutoBootstrap ? cluster.ListOf(_size) : host.Flags.InitialCluster;
        if (host.Flags.InitialCluster != list || host.Process?.Dependencies.Options.ForceNewCluster == true)
            host.Restart();

        host.Flags = host.Flags with { InitialCluster = list, ForceNewCluster = false };
        host.Start();
    }

    /// <summary>Machines that were members before return with their old volumes.</summary>
    public bool TryGrow(int size)
    {
        if (!cluster.Flags.AutoBootstrap && !BecomesHealthy())
            return false;

        Host[] added = [.. cluster.Hosts[_size..size]];
        _size = size;
        Array.ForEach(added, cluster.Flags.AutoBootstrap ? Update : host => AddAgain(host, Hosts[0]));
        cluster.Count(VolumePath.Grown);
        return true;
    }

    public bool TryShrink(int size)
    {
        if (!BecomesHealthy())
            return false;

        Host[] leaving = Hosts[size..];
        Hosts[0].TakeLead();
        Write(500 * Scheduler.Millisecond);
        Remove(Hosts[0], member => leaving.Any(host => host.Url == member.PeerUrls[0]));
        Write(cluster.Random.NextInt64(2 * Scheduler.Second));
        Array.ForEach(leaving, static host => host.HoldDown());
        _size = size;
        cluster.Count(VolumePath.Shrunk);
        return true;
    }

    /// <summary><c>etcdctl member remove</c>, with retries.</summary>
    public void Remove(Host through, Func<Member, bool> leaves) => cluster.RunUntil(() =>
    {
        if (through.Process?.Serving?.Members.FirstOrDefault(leaves) is not { } member)
            return true;

        cluster.Removed.Add(member.Id);
        Call(through, serving => serving.Api.Changes.RemoveAsync(member.Id, CancellationToken.None));
        return false;
    });

    /// <summary>Replaces a member by hand, as one must without --auto-bootstrap.</summary>
    public void AddAgain(Host host, Host through)
    {
        host.HoldDown();
        Remove(through, member => member.PeerUrls[0] == host.Url);
        Call(through, serving => serving.Api.Changes.AddAsync([host.Url], isLearner: false, CancellationToken.None));
        IEnumerable<Host> members = cluster.Hosts.Where(h => h == host || through.Process?.Serving?.Members.Any(m => m.PeerUrls[0] == h.Url) == true);
        host.Flags = host.Flags with
        {
            InitialCluster = string.Join(',', members.Select(static h => $"{h.Name}={h.Url}")),
            InitialClusterState = InitialClusterState.Existing,
        };
        host.Wipe();
        cluster.RunUntil(() => host.Process?.Serving is not null, RepairOperator.ProofTime);
    }

    /// <summary>Follows the advice for a copy, except that it keeps its archive and its credentials.</summary>
    public void MakeOwnCluster(Host copy, bool updatesUrl)
    {
        Array.ForEach(Hosts, static host => host.HoldDown());
        copy.Flags = copy.Flags with { ForceNewCluster = true };
        copy.Start();
        copy.Flags = copy.Flags with { ForceNewCluster = false };
        cluster.RunUntil(() => copy.Process?.Serving is not null, RepairOperator.ProofTime);
        copy.Advice = "";
        if (updatesUrl)
            Call(copy, serving => serving.Api.Changes.UpdateAsync(serving.MemberId, [copy.Url], CancellationToken.None));

        Array.ForEach([.. Hosts.Except([copy])], cluster.Flags.AutoBootstrap ? static host => host.Wipe() : host => AddAgain(host, copy));
    }

    /// <summary>Runs <c>recover --yes</c> on a machine of its own.</summary>
    /// <returns>Its error; empty for none.</returns>
    public string Recover(RecoverOptions options, long interruptAfter = 200 * Scheduler.Second)
    {
        var terminal = new Host(cluster, "recover", VolumeCluster.UrlAt(200), Hosts[0].Flags);
        using var output = new StringWriter();
        HashSet<string> archived = RestoreChecker.ArchivedKeys(cluster);
        MemberId[] before = [.. Hosts.Select(static host => host.Facts.Log.Recovery)];
        cluster.Hosts.Add(terminal);
        Task command = terminal.Run(dependencies => new RecoverCommand(options with { IsConfirmed = true }, dependencies, output).RunAsync());
        cluster.RunUntil(() => command.IsCompleted, interruptAfter);
        Exception? error = command.Exception?.InnerException;
        terminal.Say($"prints:\n{output}{error?.Message}");
        terminal.HoldDown();
        cluster.Hosts.Remove(terminal);
        ServerMember? recovered = Hosts.Where(host => host.Facts.Log.Recovery == host.Facts.Member && !before.Contains(host.Facts.Member))
            .Select(static host => host.Process?.Serving).FirstOrDefault(static member => member is not null);
        if (options is not { Timeline: "", KeepsArchive: false, ExcludesArchive: false } && output.ToString().Contains("Source:", StringComparison.Ordinal))
            cluster.Restores.OnChoice(archived.Union(RestoreChecker.ArchivedKeys(cluster)), recovered);
        else if (recovered is not null && command.IsCompletedSuccessfully)
            cluster.Restores.OnRecovery(cluster, archived, recovered);

        return error is null or RecoveryException ? error?.Message ?? "" : throw new SimulationFailure("recover", error.Message, error);
    }

    private static Task? Send(Host host, Func<ServerMember, Task> call)
    {
        Task? response = null;
        if (host.Process is { Serving: { } member } process)
            process.Do(() => response = call(member));

        return response;
    }

    private void Call(Host host, Func<ServerMember, Task> call)
    {
        Task? response = Send(host, call);
        cluster.RunUntil(() => response?.IsCompleted != false, RepairOperator.ProofTime);
    }

    private Task? Put(Host host)
    {
        string key = $"<{(cluster.IsSecond ? "second" : "first")}{_keys++}>";
        var put = new PutRequest { Key = ByteString.CopyFromUtf8(key) };
        Task? response = Send(host, member => member.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Put, put.ToByteArray())));

        // A stray volume that is a quorum by itself acknowledges writes for its own cluster, not for this one.
        bool isOfAnother = host.Facts.IsStray && Hosts.Any(other => !other.Facts.IsStray && other.Facts.Log.Contradicts(host.Facts.Log));
        if (response is not null && !isOfAnother)
            _writes.Add((key, response));

        return response;
    }
}
