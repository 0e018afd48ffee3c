using Etcd.Server;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Io.Os;
using Etcd.Server.Primitives;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.TestKit.Members;

/// <summary>
/// A whole member in the test's process, on a free port. Disposing it deletes its data folder. It can be stopped and restarted on the same port and
/// folder.
/// </summary>
internal sealed class InProcessMember : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcd-inproc-");
    private readonly Func<ServerOptions, ServerOptions> _configure;
    private ServerMember? _member;
    private WebApplication? _server;

    private readonly TimeProvider? _clock;
    private TimeProvider _memberClock = TimeProvider.System;

    private InProcessMember(string url, Func<ServerOptions, ServerOptions> configure, TimeProvider? clock)
    {
        Url = url;
        _clock = clock;
        _configure = configure;
    }

    /// <summary>The URL for clients.</summary>
    public string Url { get; private set; }

    public ServerMember Member => _member!;

    /// <summary>Starts a member and waits until it serves requests.</summary>
    /// <param name="url">The listen URL; with port 0, it picks a port and keeps it across restarts.</param>
    /// <param name="configure">Modifies its options.</param>
    /// <param name="clock">The time by which leases expire and writes are timed; null for the system's.</param>
    /// <param name="memberClock">The clock for everything else, such as tokens.</param>
    public static async Task<InProcessMember> StartAsync(
        string url = "http://127.0.0.1:0", Func<ServerOptions, ServerOptions>? configure = null, TimeProvider? clock = null, TimeProvider? memberClock = null)
    {
        string place = url.EndsWith(":0", StringComparison.Ordinal) ? $"{url[..^1]}{FreePorts.Take()}" : url;
        var member = new InProcessMember(place, configure ?? (options => options), clock) { _memberClock = memberClock ?? TimeProvider.System };
        await member.StartAgainAsync();
        return member;
    }

    /// <summary>Restarts it after <see cref="StopAsync"/>.</summary>
    public async Task StartAgainAsync()
    {
        ServerOptions options = _configure(new ServerOptions
        {
            DataDir = _folder.FullName,
            ListenClientUrls = [EtcdUrl.Parse(Url)],
            AdvertiseClientUrls = [EtcdUrl.Parse(Url)],
            UnsafeNoFsync = true,
            BcryptCost = 4,
        });

        _member = MemberThreads.Open(options, OsFileSystem.Instance, _memberClock, NullLogger.Instance, leaseClock: _clock);
        _server = ClientServer.Build(options, _member, NullLoggerFactory.Instance);
        await _server.StartAsync();
        _member.Start();
        await _member.Serving;
        Url = _server.Services.GetRequiredService<EtcdListenerFactory>().Endpoints[0].ToString();
    }

    /// <summary>Stops it and closes its connections.</summary>
    public async Task StopAsync()
    {
        if (_server is null)
            return;

        _member!.BeginStop();
        await _server.StopAsync();
        await _server.DisposeAsync();
        await _member.DisposeAsync();
        _server = null;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _folder.Delete(recursive: true);
    }
}
