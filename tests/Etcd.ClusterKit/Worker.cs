using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;

namespace Etcd.ClusterKit;

/// <summary>A process that works under a lock, again and again, and its own way to etcd for its locks.</summary>
internal sealed class Worker : IAsyncDisposable
{
    private readonly FaultProxy _way;
    private readonly CapturedProcess _process;

    public Worker(string name, string url)
    {
        Name = name;
        _way = FaultProxy.Start(url);
        _process = CapturedProcess.Start(Executable, [name, _way.Url, url], keepsInput: true);
    }

    public static string Executable { get; } =
        Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "Etcd.LockWorker.exe" : "Etcd.LockWorker");

    public string Name { get; }

    /// <summary>How many locks it found lost.</summary>
    public int Lost => _process.StdoutLines.Count(line => line == "lost");

    public void Send(Signal signal) => _process.Send(signal);

    public async Task CutOffAsync()
    {
        await _way.RefuseAsync();
        _way.Reset();
    }

    public void Reconnect() => _way.Accept();

    /// <summary>Requires that it still runs, and never believed to hold a lock that it had lost.</summary>
    public void RequireSound()
    {
        Assert.False(_process.HasExited, string.Join('\n', _process.Lines));
        RequireUnbroken();
    }

    /// <summary>Requires that it never believed to hold a lock that it had lost.</summary>
    public void RequireUnbroken() => Assert.DoesNotContain(_process.Lines, line => line != "lost");

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        await _way.DisposeAsync();
    }
}
