using System.CommandLine;
using Etcd.Bench.Compare;

namespace Etcd.Bench.Features;

/// <summary>What the measurements of one column share: a cluster, and the programs of its side.</summary>
internal sealed class FeatureStage(RunningServer server, string folder, ParseResult typed) : IAsyncDisposable
{
    private BrowserTab? _tab;

    public RunningServer Server => server;

    /// <summary>A directory on the servers' disk.</summary>
    public string Folder => folder;

    public bool IsOurs => server.Side.Name == Side.Ours;

    public string[] Urls { get; } = [.. server.Members.Select(static member => $"http://127.0.0.1:{member.Port}")];

    /// <summary>The executable of our program, or that of etcd's with the same name.</summary>
    public async Task<string> FindAsync(OurProgram program, CancellationToken stop) =>
        IsOurs ? await program.FindAsync(typed, stop) : Path.Combine(Path.GetDirectoryName(server.Side.Executable)!, program.Name);

    public async Task<BrowserTab> OpenTabAsync(CancellationToken stop)
    {
        if (_tab is null)
            await (_tab = new BrowserTab(await FindAsync(OurProgram.Browser, stop), Urls)).StartAsync(stop);
        return _tab;
    }

    public ValueTask DisposeAsync() => _tab?.DisposeAsync() ?? ValueTask.CompletedTask;
}
