using Etcd.Server;
using Etcd.Server.Api;
using Etcd.Server.Api.Calls;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.TestKit.Disk;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.VirtualTime.Tests.Engine;

/// <summary>The production member and its gRPC services in a <see cref="World"/>. Its threads are timers, and its disk is in memory.</summary>
internal sealed class VirtualMember : IMemberHost
{
    private readonly World _world;
    private readonly VirtualMember[] _cluster;
    private readonly Func<ServerOptions, ServerOptions> _configure;
    private ITimer[] _threads = [];
    private Services? _services;

    public VirtualMember(World world, VirtualMember[] cluster, Func<ServerOptions, ServerOptions> configure)
    {
        (_world, _cluster, _configure) = (world, cluster, configure);
        Port = world.NewPort(this);
    }

    public VirtualPort Port { get; }

    public string Url => Port.Url;

    public ServerMember? Running { get; private set; }

    public bool IsLeader => Running is { } member && member.Leader == member.MemberId;

    public List<Exchange> Calls { get; } = [];

    public IFileSystem Files { get; } = new SimDisk();

    public TimeProvider Clock => _world.Clock;

    public ILogger Log => NullLogger.Instance;

    public ICompletionScheduler CompletionScheduler { get; } = new ThreadPoolCompletions();

    /// <summary>Starts or restarts it, and waits until it serves.</summary>
    public Task StartAsync()
    {
        ServerOptions options = _configure(new ServerOptions
        {
            Name = $"m{Port.Number}",
            InitialCluster = string.Join(',', _cluster.Select(static member => $"m{member.Port.Number}={member.Url}")),
            InitialAdvertisePeerUrls = [EtcdUrl.Parse(Url)],
            AdvertiseClientUrls = [EtcdUrl.Parse(Url)],
            UnsafeNoFsync = true,
            BcryptCost = 4,
        });
        var usual = new MemberSettings(options);
        MemberSettings settings = usual with
        {
            Folders = new("/member/wal", "/member/snap"),
            Wal = usual.Wal with { SegmentBytes = 64 * 1024, BufferBytes = 64 * 1024 },
            Raft = id => usual.Raft(id) with { Random = _world.Random.Next },
        };
        Running = new ServerMember(settings, this, ClusterBootstrap.New(options));
        _services = new Services(Running.Api);
        Running.Start();
        return Running.Serving;
    }

    /// <summary>To clients and peers, this is a crash. What a crash does to files is the simulator's subject.</summary>
    public async Task KillAsync()
    {
        if (Running is not { } member)
            return;
        Running = null;
        Array.ForEach([.. Calls], static call => call.Break());
        if (member.Failed.Exception is { } failure)
            _world.Fail(failure);
        await member.DisposeAsync();
    }

    public async Task ServeAsync(HttpContext http)
    {
        http.RequestServices = _services!.ServiceProvider;
        await Running!.Serving;
        await http.RequestServices.GetRequiredService<CallRoutes>().InvokeAsync(static _ => throw new NotSupportedException(), http);
    }

    IPeerConnections IMemberHost.Connect(PeerIdentity self, Action removed) => new VirtualPeers(_world, self.Self, _cluster);

    void IMemberHost.Start(ServerMember member) => _threads =
    [
        .. Enum.GetValues<MemberStep>().Select(step => _world.After(TimeSpan.Zero, () => Run(member, step))),
        _world.Timers.Add(member.Tick, member.TickInterval * _world.Random.NextDouble(), member.TickInterval),
    ];

    void IMemberHost.Wake(MemberStep step) => _threads.ElementAtOrDefault((int)step)?.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);

    ValueTask IMemberHost.StopAsync()
    {
        Array.ForEach(_threads, static thread => thread.Dispose());
        return ValueTask.CompletedTask;
    }

    private void Run(ServerMember member, MemberStep step)
    {
        var thread = (Testing.Time.TimerQueue.Entry)_threads[(int)step];
        TimeSpan pause = member.Run(step);
        // The step may have woken itself.
        if (!thread.IsSet)
            thread.Change(pause, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The API's endpoints without a web server.</summary>
    private sealed class Services : IEndpointRouteBuilder
    {
        public Services(ApiContext api)
        {
            ServiceProvider = new ServiceCollection().AddLogging()
                .AddSingleton<EndpointDataSource>(_ => new CompositeEndpointDataSource(DataSources)).AddEtcdApi(api).BuildServiceProvider();
            this.MapEtcdApi(api, withGateway: false);
        }

        public IServiceProvider ServiceProvider { get; }

        public ICollection<EndpointDataSource> DataSources { get; } = [];

        public IApplicationBuilder CreateApplicationBuilder() => new ApplicationBuilder(ServiceProvider);
    }
}
