using Etcd.Protocol.Etcdserverpb;
using Etcd.Server;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Tls;
using Etcd.TestKit.Processes;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Utl.Tests.BitFlips;

/// <summary>Members that start from their flags as the program does, but in this process. Their volumes and their archive are below one root.</summary>
internal sealed class Site : IAsyncDisposable
{
    private readonly TempFolder _folder = new();

    public Site(int members, params string[] flags)
    {
        Directory.CreateDirectory(Root);
        string[] peers = [.. Enumerable.Range(0, members).Select(static _ => $"https://127.0.0.1:{FreePorts.Take()}")];
        Members = [.. peers.Select((peer, i) => new SiteMember(
            $"{(flags.Contains("--auto-tls") ? "https" : "http")}://127.0.0.1:{FreePorts.Take()}",
            [
                $"--name=m{i}", $"--data-dir={Path.Combine(Root, $"m{i}")}", $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}",
                $"--initial-cluster={string.Join(',', peers.Select(static (url, j) => $"m{j}={url}"))}", "--auto-bootstrap",
                "--join-secret=hush-hush-hush-hush", $"--archive={Archive}", "--unsafe-no-fsync", "--bcrypt-cost=4", "--heartbeat-interval=20",
                "--snapshot-count=20", "--snapshot-catchup-entries=5", .. flags,
            ]))];
    }

    public string Root => _folder.File("root");

    public string Archive => Path.Combine(Root, "archive");

    public IReadOnlyList<SiteMember> Members { get; }

    public string Beside(string name) => _folder.File(name);

    public async Task StartAsync()
    {
        foreach (SiteMember member in Members)
            member.Launch();

        await UntilAsync(() => Members.All(static m => m.IsServing), "all members", () => string.Join('\n', Members.SelectMany(static m => m.Lines)));
    }

    public Task StopAsync() => Task.WhenAll(Members.Select(static m => m.StopAsync()));

    /// <summary>Runs <c>recover --yes</c> with only the first member left.</summary>
    public async Task RecoverAsync()
    {
        var own = new RecoverOptions { IsConfirmed = true, Gone = [.. Members.Skip(1).Select(static m => m.Options.Name)] };
        using var calls = new ReportCalls(Members[0].Options);
        await new RecoverCommand(own, calls.DependenciesWith(NullLogger.Instance), TextWriter.Null).RunAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _folder.Dispose();
    }
}

/// <summary>One member of a <see cref="Site"/>, and its log.</summary>
#pragma warning disable CA1001 // StopAsync disposes of what a launch opens.
internal sealed class SiteMember : ILogger
#pragma warning restore CA1001
{
    private readonly System.Collections.Concurrent.ConcurrentQueue<string> _lines = new();
    private readonly string _url;
    private CancellationTokenSource? _stop;
    private MemberPorts? _ports;

    public SiteMember(string url, string[] flags)
    {
        _url = url;
        ServerOptions options =
            ServerFlags.Parse([$"--listen-client-urls={url}", $"--advertise-client-urls={url}", .. flags], new Dictionary<string, string>()).Options;
        Options = options with { ArchivePace = options.ArchivePace with { Interval = TimeSpan.FromMilliseconds(50) } };
    }

    public ServerOptions Options { get; }

    public string DataDir => Options.EffectiveDataDir;

    /// <summary>Its result is the exit code.</summary>
    public Task<int> Process { get; private set; } = Task.FromResult(0);

    public MemberState? State => _ports?.Status?.State;

    public ServerMember? Member => _ports?.Status?.Member;

    public bool IsServing => !Process.IsCompleted && Member is { Serving.IsCompletedSuccessfully: true };

    public GrpcChannel Channel { get; private set; } = null!;

    public KV.KVClient Kv => new(Channel);

    /// <summary>The log since the last launch.</summary>
    public IEnumerable<string> Lines => _lines;

    /// <summary>Called with each line, on the thread that logs it.</summary>
    public Action<string>? Logging { get; set; }

    public void Launch()
    {
        _lines.Clear();
        _ports = null;
        CancellationToken stop = (_stop = new()).Token;
#pragma warning disable CA5359 // The certificate is self-signed.
        var handler = new SocketsHttpHandler { SslOptions = { RemoteCertificateValidationCallback = static (_, _, _, _) => true } };
#pragma warning restore CA5359
        Channel = GrpcChannel.ForAddress(_url, new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true });
        Process = Task.Run(async () =>
        {
            try
            {
                ServerOptions options = SelfSignedCertificates.Provide(Options, TimeProvider.System, this) with { TlsFiles = new TlsFiles(this) };
                return await (_ports = new MemberPorts(options, NullLoggerFactory.Instance, this) { IsEmbedded = true }).RunAsync(stop);
            }
            catch (Exception e)
            {
                _lines.Enqueue(e is IOException ? $"failed to start: {e.Message}" : $"crashed with {e.GetType()} at {e.StackTrace}");
                return 1;
            }
        });
    }

    public async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _stop, null) is not { } stop)
            return;

        Channel.Dispose();
        await stop.CancelAsync();
        // A start that fails leaves it to the end of the process to close its files.
        if (await Process != 0)
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
        }

        stop.Dispose();
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        string line =
            $"{string.Join("; ", ((IEnumerable<KeyValuePair<string, object?>>)state!).Reverse().Select(static f => f.Value))} {exception?.Message}";
        _lines.Enqueue(line);
        Logging?.Invoke(line);
    }
}
