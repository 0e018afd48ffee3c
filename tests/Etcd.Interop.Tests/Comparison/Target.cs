using Etcd.Server.Hosting.Flags;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Grpc.Net.Client;

namespace Etcd.Interop.Tests.Comparison;

/// <summary>A fresh member or cluster that is asked, and the names of what says where it runs and nothing else.</summary>
internal sealed class Target : IAsyncDisposable
{
    private const string LoneUrl = "http://localhost:2379";
    private const string LonePeerUrl = "http://localhost:2380";
    private const string LoneToken = "etcd-cluster";
    private const string ClusterToken = "test";
    private const int UnusedAddresses = 3;

    private readonly IAsyncDisposable _asked;
    private readonly MemberId[] _members;
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcdctl-");
    private readonly Lazy<GrpcChannel> _channel;
    private TestCa? _authority;

    private Target(IAsyncDisposable asked, string clientUrl, Names names, IEnumerable<MemberId> members)
    {
        _asked = asked;
        ClientUrl = clientUrl;
        Names = names;
        _channel = new(() => GrpcChannel.ForAddress(clientUrl));
        _members = [.. members];
        names.Add("folder", _folder.FullName);
        for (int i = 0; i < UnusedAddresses; i++)
            names.Add($"gone-{i}", $"127.0.0.1:{FreePorts.Take()}");

        // An id that is not what etcd makes of the address keeps its number in the answers, which differ then.
        foreach ((int i, MemberId member) in _members.Index())
            names.AddId(_members.Length == 1 ? "member" : $"member-{i}", member.Value);

        names.AddId("cluster", ClusterIds.ForCluster(_members));
    }

    /// <summary>The URL of the first member.</summary>
    public string ClientUrl { get; }

    /// <summary>A channel to the first member.</summary>
    public GrpcChannel Channel => _channel.Value;

    /// <summary>The cluster, where it is one.</summary>
    public ServerCluster? Cluster => _asked as ServerCluster;

    /// <summary>The place of a member that is to be added.</summary>
    public MemberAddresses? Spare { get; private init; }

    /// <summary>What differs from run to run.</summary>
    public Names Names { get; }

    /// <summary>What the processes have written, for messages.</summary>
    public string Log => Cluster?.Logs() ?? string.Join('\n', (_asked as ServerProcess)?.Process.Lines ?? []);

    /// <summary>Starts what a transcript asks for. A lone member of this server runs in this process, which spares it the start of a program.</summary>
    public static async Task<Target> StartAsync(ServerProgram program, Transcript transcript, CancellationToken cancellation)
    {
        string[] flags = [.. transcript.Flags, .. program == ServerProgram.Real ? [] : transcript.OwnFlags];
        if (transcript.Members > 1)
            return await StartClusterAsync(program, transcript.Members, flags, cancellation);

        if (transcript.Encrypts)
            return await StartEncryptedAsync(program, flags, cancellation);

        return await StartLoneAsync(program, flags, null, cancellation);
    }

    /// <summary>Host and port of a member.</summary>
    public string EndpointOf(int member) => new Uri(Cluster?.Members[member].Addresses.ClientUrl ?? ClientUrl).Authority;

    /// <summary>Names a lease. Its id begins with the last two bytes of that of the member that has made it, but for the sign.</summary>
    public void NameLease(string name, ulong id, int member)
    {
        Assert.Equal(_members[member].Value & 0x7FFF, id >> 48);
        Names.AddId(name, id);
    }

    public async ValueTask DisposeAsync()
    {
        if (_channel.IsValueCreated)
            _channel.Value.Dispose();

        await _asked.DisposeAsync();
        _authority?.Dispose();
        _folder.Delete(recursive: true);
    }

    /// <summary>Starts a member that listens at a second URL, where it asks clients for a certificate.</summary>
    private static async Task<Target> StartEncryptedAsync(ServerProgram program, string[] flags, CancellationToken cancellation)
    {
        var authority = new TestCa();
        TestCertificate certificate = authority.Issue("member", ["127.0.0.1"]);
        string endpoint = $"127.0.0.1:{FreePorts.Take()}";
        string[] all =
        [
            .. flags, "--cert-file=" + certificate.File, "--key-file=" + certificate.Key, "--trusted-ca-file=" + authority.File, "--client-cert-auth",
        ];
        Target target = await StartLoneAsync(program, all, "https://" + endpoint, cancellation);
        target._authority = authority;
        target.Names.Add("encrypted", endpoint);
        target.Names.Add("ca", authority.File);
        target.Names.Add("cert", certificate.File);
        target.Names.Add("key", certificate.Key);
        return target;
    }

    private static async Task<Target> StartLoneAsync(ServerProgram program, string[] flags, string? secondUrl, CancellationToken cancellation)
    {
        if (program == ServerProgram.Real)
        {
            var server = ServerProcess.Create(program, ["--unsafe-no-fsync", .. flags]);
            if (secondUrl is not null)
                server.Flags = [.. server.Flags, $"--listen-client-urls={server.ClientUrl},{secondUrl}"];

            try
            {
                await server.StartAsync(cancellation);
                return OfLone(server, server.ClientUrl);
            }
            catch
            {
                await server.DisposeAsync();
                throw;
            }
        }

        InProcessMember own = await InProcessMember.StartAsync(configure: place => ServerFlags.Parse(flags, new Dictionary<string, string>()).Options with
        {
            DataDir = place.DataDir,
            ListenClientUrls = secondUrl is null ? place.ListenClientUrls : [.. place.ListenClientUrls, EtcdUrl.Parse(secondUrl)],
            AdvertiseClientUrls = [EtcdUrl.Parse(LoneUrl)],
            UnsafeNoFsync = true,
        });
        return OfLone(own, own.Url.TrimEnd('/'));
    }

    private static Target OfLone(IAsyncDisposable member, string url)
    {
        var names = new Names();
        names.Add("url", url);
        names.Add("endpoint", new Uri(url).Authority);
        return new Target(member, url, names, [ClusterIds.ForMember([LonePeerUrl], LoneToken)]);
    }

    private static async Task<Target> StartClusterAsync(ServerProgram program, int members, string[] flags, CancellationToken cancellation)
    {
        // Members are listed in the order of their ids: the first is to be the first everywhere.
        IReadOnlyList<MemberAddresses> places = MemberAddresses.OnLoopback(members + 1);
        MemberAddresses[] ordered = [.. places.SkipLast(1).OrderBy(p => IdOf(p).Value).Index().Select(p => p.Item with { Name = places[p.Index].Name })];
        var names = new Names { HidesElections = true };
        foreach ((int i, MemberAddresses addresses) in ordered.Append(places[^1]).Index())
        {
            names.Add($"url-{i}", addresses.ClientUrl);
            names.Add($"endpoint-{i}", addresses.Client);
            names.Add($"peer-{i}", addresses.PeerUrl);
        }

        var cluster = ServerCluster.Create(program, ordered, ["--unsafe-no-fsync", .. flags]);
        var target = new Target(cluster, ordered[0].ClientUrl, names, ordered.Select(IdOf)) { Spare = places[^1] };
        try
        {
            await cluster.StartAsync(cancellation);
            await cluster.WaitForVersionAsync(cancellation);
            await cluster.MakeLeaderAsync(cluster.Members[0], cancellation);
            return target;
        }
        catch
        {
            await target.DisposeAsync();
            throw;
        }
    }

    private static MemberId IdOf(MemberAddresses addresses) => ClusterIds.ForMember([addresses.PeerUrl], ClusterToken);
}
