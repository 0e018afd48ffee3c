using System.Globalization;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.ClusterKit;

/// <summary>A member's process. Its settings apply from the next start on.</summary>
internal sealed class DiagnosedMember(MemberAddresses addresses, string volume) : IAsyncDisposable
{
    private CapturedProcess? _process;

    public MemberAddresses Addresses => addresses;

    public string Volume => volume;

    public string Scheme { get; set; } = "http";

    public string Url => $"{Scheme}://{addresses.Client}";

    public ServerProgram Program { get; set; } = ServerProgram.Ours;

    /// <summary>They override the usual flags.</summary>
    public string[] Flags { get; set; } = [];

    /// <summary>A program that becomes the server, with its arguments.</summary>
    public string[] Launcher { get; set; } = addresses.Network is { } network ? ["ip", "netns", "exec", network] : [];

    public Dictionary<string, string> Variables { get; } = [];

    public CapturedProcess Process => _process ?? throw new InvalidOperationException($"{addresses.Name} does not run");

    public string Log => $"{addresses.Name}:\n{string.Join('\n', _process?.Lines.TakeLast(15) ?? [])}";

    /// <summary>Starts it, or kills and restarts it, without waiting.</summary>
    public async Task LaunchAsync(params string[] onceFlags)
    {
        await DisposeAsync();
        string[] command =
        [
            .. Launcher, Program.Executable, $"--name={addresses.Name}", $"--data-dir={volume}", "--unsafe-no-fsync", "--bcrypt-cost=4",
            $"--listen-peer-urls={addresses.PeerUrl}", $"--initial-advertise-peer-urls={addresses.PeerUrl}", $"--listen-client-urls={Url}",
            $"--advertise-client-urls={Url}", "--heartbeat-interval=50", "--election-timeout=500", .. Flags, .. onceFlags,
        ];
        _process = CapturedProcess.Start(command[0], command[1..], Variables);
    }

    public async Task WipeAsync()
    {
        await DisposeAsync();
        Directory.Delete(volume, recursive: true);
    }

    public async Task<double> MetricAsync(string name)
    {
        using var http = new HttpClient();
        string page = await http.GetStringAsync(new Uri(Url + "/metrics"), TestContext.Current.CancellationToken);
        return double.Parse(page.Split('\n').Single(line => line.StartsWith(name + " ", StringComparison.Ordinal))[name.Length..], CultureInfo.InvariantCulture);
    }

    /// <summary>Delays each sync of its WAL until the result is disposed. It must run with <c>--unsafe-no-fsync=false</c>.</summary>
    public async Task<IAsyncDisposable> DelaySyncsAsync(string delay)
    {
        // Its volume may be mounted only in its own namespace.
        string wal = Path.Combine(volume, "member", "wal");
        string file = Path.Combine(wal, Path.GetFileName(Directory.GetFiles($"/proc/{Process.Id}/root{wal}", "*.wal").Single()));
        var tracer = CapturedProcess.Start(
            "strace", ["-f", "-o", "/dev/null", "-P", file, "-e", "trace=fsync,fdatasync", "-e", $"inject=fsync,fdatasync:delay_enter={delay}", "-p", $"{Process.Id}"]);
        await tracer.WaitForLineAsync("attached", TestContext.Current.CancellationToken);
        return tracer;
    }

    /// <summary>Kills it. It can be launched again.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_process is { } process)
            await process.DisposeAsync();

        _process = null;
    }
}
