using System.Net;
using System.Net.Sockets;
using Aspire.Hosting.Run;
using Aspire.Hosting.Start;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>The ports and folders that members get, and what keeps a cluster from starting.</summary>
public sealed class ClusterStartTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("apphost-").FullName;
    private readonly Dictionary<EtcdClusterResource, ClusterDirectories> _folders = [];

    private string Data => Path.Combine(_directory, "etcd");

    public void Dispose()
    {
        foreach (ClusterDirectories folders in _folders.Values)
            folders.Dispose();

        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public void Each_member_gets_two_consecutive_ports_and_its_own_data_directory()
    {
        int port = FreePorts.TakeRow(6);

        EtcdClusterResource cluster = Start(3, port);

        Assert.Equal([port, port + 2, port + 4], ClientPorts(cluster));
        Assert.Equal([port + 1, port + 3, port + 5], Ports(cluster, "peer"));
        Assert.Equal(["etcd-0", "etcd-1", "etcd-2"], cluster.Members.Select(m => Path.GetRelativePath(Data, m.DataDirectory)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_local_run_uses_a_bucket_only_if_no_deployment_does(bool isOnlyLocal)
    {
        var options = new DistributedApplicationOptions { AssemblyName = "AppHost", DisableDashboard = true };
        IResourceBuilder<EtcdClusterResource> etcd = DistributedApplication.CreateBuilder(options)
            .AddEtcd("etcd").WithDataDirectory(Data).WithArchive("s3://backups/etcd");
        if (isOnlyLocal)
            etcd.PublishWithoutArchive();

        ClusterStart.Prepare([etcd.Resource], FoldersOf(etcd.Resource), static _ => NullLogger.Instance);

        Assert.Equal(isOnlyLocal, etcd.Resource.Archive is not null);
    }

    [Fact]
    public void Clusters_without_a_port_run_beside_each_other()
    {
        EtcdClusterResource first = Start(3, null);
        using var listeners = new Listeners(ClientPorts(first));

        EtcdClusterResource second = Start(3, null, Path.Combine(_directory, "other"));

        Assert.Empty(ClientPorts(first).Intersect(ClientPorts(second)));
    }

    [Fact]
    public void Isolated_clusters_get_different_ports_even_in_turn_and_keep_them()
    {
        int[] first = [.. Enumerable.Range(0, 6).Select(Run)];

        Assert.True(first.Distinct().Count() > 1, $"All have the port {first[0]}.");
        Assert.Equal(first[^1], Run(5));

        int Run(int checkout)
        {
            EtcdClusterResource cluster = Create(3, null, Path.Combine(_directory, $"{checkout}"), isFresh: false);
            cluster.IsIsolated = true;
            ClusterStart.Prepare([cluster], FoldersOf(cluster), static _ => NullLogger.Instance);
            Stop(Store(cluster));
            return ClientPorts(cluster)[0];
        }
    }

    [Fact]
    public void Ports_reserved_for_later_members_are_not_adjacent_to_the_others()
    {
        int port = FreePorts.TakeRow(4);
        EtcdClusterResource first = Create(1, port, Data, isFresh: false, places: 2);
        ClusterStart.Prepare([first], FoldersOf(first), static _ => NullLogger.Instance);

        EtcdClusterResource second = Start(1, port + 2, Path.Combine(_directory, "other"));

        Assert.Equal([port + 2], ClientPorts(second));
        Assert.NotEqual(port + 2, first.MemberSlots[1].Endpoint("client").Port);
    }

    [Fact]
    public void A_renamed_cluster_does_not_start_without_its_data()
    {
        Stop(Store(Start(1, null)));
        EtcdClusterResource renamed = Create(1, null, Data, isFresh: false, "store");

        DistributedApplicationException refusal = Assert.Throws<DistributedApplicationException>(
            () => ClusterStart.Prepare([renamed], FoldersOf(renamed), static _ => NullLogger.Instance));

        Assert.Contains("belongs to etcd-0, and store would start without it", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>All choose before any of them listens. The one with data has no choice.</summary>
    [Fact]
    public void Clusters_of_one_application_have_different_ports()
    {
        int port = FreePorts.TakeRow(6);
        int[] ports = [port, port + 2, port + 4];
        Stop(Store(Start(3, port)));
        EtcdClusterResource[] all =
        [
            Create(3, null, null, isFresh: false), Create(1, null, null, isFresh: false), Create(3, null, Data, isFresh: false),
        ];

        ClusterStart.Prepare(all, FoldersOf(all[0]), static _ => NullLogger.Instance);

        Assert.Equal(ports, ClientPorts(all[2]));
        Assert.Equal(7, all.SelectMany(ClientPorts).Distinct().Count());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Other_files_in_the_folder_are_left_alone(bool isFresh)
    {
        string other = Path.Combine(Directory.CreateDirectory(Path.Combine(Data, "seed")).FullName, "seed.json");
        string key = Path.Combine(Directory.CreateDirectory(Path.Combine(Data, "certificates")).FullName, "shop.pfx");
        string notes = Path.Combine(Data, "notes.txt");
        foreach (string file in new[] { other, key, notes })
            File.WriteAllText(file, "mine");

        Stop(Start(1, FreePorts.TakeRow(2), isFresh: isFresh));

        Assert.Equal([key, notes, other], Directory.EnumerateFiles(Data, "*", SearchOption.AllDirectories).Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Needs("git")]
    public async Task Git_sees_only_the_files_of_the_user(bool hasOwnRules)
    {
        string archive = Path.Combine(_directory, "archive");
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(Data).FullName, "notes.txt"), "mine");
        if (hasOwnRules)
            File.WriteAllText(Path.Combine(Data, ".gitignore"), "/notes.txt");

        EtcdClusterResource cluster = Create(2, null, Data, isFresh: false);
        (cluster.HasTls, cluster.Archive) = (true, new ArchiveSettings(archive, null, 1));
        cluster.Sealed.Add(new SealedSettings("orders", "config/Orders/", []));
        ClusterStart.Prepare([cluster], FoldersOf(cluster), static _ => NullLogger.Instance);
        FoldersOf(cluster)[cluster].RecordChange(["etcd-0"], declared: 2);
        string timeline = Path.Combine(archive, "20260501T120000.000Z-a59f2d3ba1c43d2e-8e9e05c52164694d");
        foreach (string directory in cluster.Members.Select(static member => member.DataDirectory).Append(timeline))
            File.WriteAllText(Path.Combine(Directory.CreateDirectory(directory).FullName, "data"), "data");

        await GitAsync("init");
        string expected = hasOwnRules ? "etcd/.gitignore" : "etcd/notes.txt";
        Assert.Equal(expected, await GitAsync("ls-files", "--others", "--exclude-per-directory=.gitignore"));

        // The keys outlast members that never stored anything.
        Stop(cluster);
        Assert.Equal(expected, await GitAsync("ls-files", "--others", "--exclude-per-directory=.gitignore"));

        async Task<string> GitAsync(params string[] arguments) =>
            (await CapturedProcess.RunAsync("git", arguments, folder: _directory, cancellation: TestContext.Current.CancellationToken)).Stdout.Trim();
    }

    [Fact]
    public void Members_that_have_data_keep_their_ports()
    {
        int port = FreePorts.TakeRow(6);
        Stop(Store(Start(3, port)));

        Assert.Equal([port, port + 2, port + 4], ClientPorts(Start(3, null)));
    }

    [Fact]
    public void Members_that_know_each_other_by_other_ports_are_refused()
    {
        int port = FreePorts.TakeRow(6);
        Stop(Store(Start(3, port)));

        Assert.Contains($"know each other by other ports: etcd-0=http://localhost:{port + 1},", Refusal(3, FreePorts.TakeRow(6)), StringComparison.Ordinal);
        Assert.Equal(port, ClientPorts(Start(3, port))[0]);
    }

    [Fact]
    public void A_lone_member_may_move()
    {
        Stop(Store(Start(1, FreePorts.TakeRow(2))));
        int port = FreePorts.TakeRow(2);

        Assert.Equal([port], ClientPorts(Start(1, port)));
    }

    [Fact]
    public void Members_that_the_data_lacks_are_to_join_on_the_next_ports()
    {
        int port = FreePorts.TakeRow(10);
        Stop(Store(Start(3, port)));

        EtcdClusterResource cluster = Start(5, port);

        Assert.Equal([port, port + 2, port + 4], ClientPorts(cluster));
        Assert.Equal([port + 6, port + 8], cluster.PendingMembers.Select(static m => m.Endpoint("client").Port!.Value));
    }

    [Fact]
    public void Removed_members_return_only_when_the_program_raises_its_count()
    {
        int port = FreePorts.TakeRow(10);
        EtcdClusterResource first = Store(Start(3, port));
        ClusterDirectory folder = FoldersOf(first)[first];
        folder.RecordChange(folder.ReadMembers(), declared: 5);
        Stop(first);

        Assert.Equal((0, 0, 2), (Pending(5), Pending(3), Pending(5)));

        int Pending(int declared)
        {
            EtcdClusterResource cluster = Start(declared, port);
            Stop(cluster);
            return cluster.PendingMembers.Count;
        }
    }

    /// <summary>A command has added the fourth, on a port elsewhere. The program may follow or not.</summary>
    [Theory]
    [InlineData(3, true)]
    [InlineData(4, true)]
    [InlineData(3, false)]
    [InlineData(4, false)]
    public void Members_that_a_command_has_added_start_too(int asked, bool hasPort)
    {
        int port = FreePorts.TakeRow(8);
        int added = FreePorts.TakeRow(2);
        EtcdClusterResource first = Store(Start(3, port));
        ClusterDirectory folder = FoldersOf(first)[first];
        folder.RecordChange([.. folder.ReadMembers(), $"etcd-3=http://localhost:{added + 1}"], declared: 3);
        Stop(first);

        EtcdClusterResource again = Create(asked, hasPort ? port : null, Data, isFresh: false, places: 5);
        ClusterStart.Prepare([again], FoldersOf(again), static _ => NullLogger.Instance);

        Assert.Equal([port, port + 2, port + 4, added], ClientPorts(again));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Data_of_more_members_are_refused_and_can_be_deleted(bool isRecorded)
    {
        EtcdClusterResource five = Start(5, FreePorts.TakeRow(10));
        Stop(Store(five));
        if (!isRecorded)
            File.Delete(Path.Combine(Data, "initial-cluster"));

        Assert.Contains("belongs to 5 members and cannot be started with 3 members", Refusal(3, null), StringComparison.Ordinal);
        Assert.True(Directory.Exists(five.Members[4].DataDirectory));

        Start(3, FreePorts.TakeRow(6), isFresh: true);
        Assert.False(Directory.Exists(five.Members[4].DataDirectory));
    }

    [Theory]
    [InlineData(0, "clients")]
    [InlineData(1, "peers")]
    public void A_port_in_use_is_named_and_nothing_is_left_behind(int offset, string use)
    {
        int port = FreePorts.TakeRow(2);
        using var listeners = new Listeners([port + offset]);

        Assert.Contains($"Port {port + offset}, which etcd-0 needs for {use}, is in use.", Refusal(1, port), StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    [Fact]
    public void A_fresh_start_that_is_refused_deletes_nothing()
    {
        EtcdClusterResource first = Store(Start(1, FreePorts.TakeRow(2)));
        Stop(first);
        int port = FreePorts.TakeRow(2);
        using var listeners = new Listeners([port]);

        Assert.Contains($"Port {port}", Refusal(1, port, isFresh: true), StringComparison.Ordinal);
        Assert.True(Directory.Exists(Path.Combine(first.Members[0].DataDirectory, "member")));
    }

    [Fact]
    public void Data_are_used_by_one_cluster_at_a_time()
    {
        EtcdClusterResource first = Start(1, FreePorts.TakeRow(2));

        Assert.Contains($"Another AppHost uses the etcd data in {Data}.", Refusal(1, FreePorts.TakeRow(2), isFresh: true), StringComparison.Ordinal);

        Stop(first);
        Start(1, FreePorts.TakeRow(2));
    }

    [Fact]
    public void Data_is_temporary_without_a_data_directory()
    {
        EtcdClusterResource cluster = Create(1, FreePorts.TakeRow(2), null, isFresh: false);
        ClusterStart.Prepare([cluster], FoldersOf(cluster), static _ => NullLogger.Instance);
        string folder = Path.GetDirectoryName(Store(cluster).Members[0].DataDirectory)!;

        Stop(cluster);

        Assert.False(Directory.Exists(folder));
    }

    private static int[] ClientPorts(EtcdClusterResource cluster) => Ports(cluster, "client");

    private static int[] Ports(EtcdClusterResource cluster, string endpoint) =>
        [.. cluster.Members.Select(m => m.Annotations.OfType<EndpointAnnotation>().Single(e => e.Name == endpoint).Port!.Value)];

    private static EtcdClusterResource Store(EtcdClusterResource cluster)
    {
        foreach (EtcdMemberResource member in cluster.Members)
            Directory.CreateDirectory(Path.Combine(member.DataDirectory, "member"));

        return cluster;
    }

    private void Stop(EtcdClusterResource cluster) => FoldersOf(cluster).Dispose();

    private ClusterDirectories FoldersOf(EtcdClusterResource cluster) =>
        _folders.TryGetValue(cluster, out ClusterDirectories? known) ? known : _folders[cluster] = new ClusterDirectories();

    private string Refusal(int members, int? port, bool isFresh = false) =>
        Assert.Throws<DistributedApplicationException>(() => Start(members, port, isFresh: isFresh)).Message;

    private EtcdClusterResource Start(int members, int? port, string? data = null, bool isFresh = false)
    {
        EtcdClusterResource cluster = Create(members, port, data ?? Data, isFresh);
        ClusterStart.Prepare([cluster], FoldersOf(cluster), static _ => NullLogger.Instance);
        return cluster;
    }

    private static EtcdClusterResource Create(int members, int? port, string? data, bool isFresh, string name = "etcd", int places = 0)
    {
        IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { AssemblyName = "AppHost", DisableDashboard = true });
        IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd(name, port).WithMembers(members);
        while (etcd.Resource.MemberSlots.Count < places)
            builder.AddMemberSlot(etcd.Resource, static _ => { });

        return (data is null ? etcd : etcd.WithDataDirectory(data, isFresh)).Resource;
    }

    private sealed class Listeners : IDisposable
    {
        private readonly TcpListener[] _all;

        public Listeners(IEnumerable<int> ports)
        {
            _all = [.. ports.Select(static p => new TcpListener(IPAddress.Loopback, p))];
            foreach (TcpListener listener in _all)
                listener.Start();
        }

        public void Dispose()
        {
            foreach (TcpListener listener in _all)
                listener.Dispose();
        }
    }
}
