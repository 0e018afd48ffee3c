using System.Globalization;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Upgrades;

/// <summary>A process of Etcd.LockWorker's DeployedWorker, and the ledger that it prints.</summary>
internal sealed class DeployedInstance(string program, string name, string url) : IAsyncDisposable
{
    private readonly CapturedProcess _process = CapturedProcess.Start(program, ["--deployed", name, url], keepsInput: true);
    private long? _killed;

    public string Name => name;

    public IEnumerable<string> Errors => _process.Lines.Except(_process.StdoutLines).Select(line => $"{name}: {line}");

    // start|done|stop TICKS SUBJECT FENCE [OCCURRENCE IS-REPEAT]
    public IEnumerable<LedgerEntry> Ledger =>
        from line in _process.StdoutLines
        let words = line.Split(' ')
        group words by (Subject: words[2], Fence: Number(words[3])) into claim
        from pair in claim.Chunk(2)
        select new LedgerEntry(name, claim.Key.Subject, claim.Key.Fence, Number(pair[0][1]), pair is [_, var end] ? Number(end[1]) : _killed)
        {
            IsDone = pair[^1][0] == "done",
            Occurrence = pair[0] is [_, _, _, _, var second, _] ? Number(second) : 0,
            IsRepeat = pair[0][^1] == bool.TrueString,
        };

    public async Task StopAsync()
    {
        _process.EndInput();
        CommandResult result = await _process.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.True(result.ExitCode == 0, result.Stderr);
    }

    public async Task KillAsync()
    {
        _process.Send(Signal.Kill);
        _killed = DateTime.UtcNow.Ticks;
        await _process.WaitForExitAsync(TestContext.Current.CancellationToken);
    }

    public ValueTask DisposeAsync() => _process.DisposeAsync();

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}

/// <summary>A span of time, in ticks, in which an instance worked on the schedule, a partition, the lock or as the leader.</summary>
internal sealed record LedgerEntry(string Instance, string Subject, long Fence, long Start, long? End)
{
    /// <summary>Whether it ended without being cancelled.</summary>
    public bool IsDone { get; init; }

    /// <summary>For the schedule, in Unix time.</summary>
    public long Occurrence { get; init; }

    public bool IsRepeat { get; init; }
}
