using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Comparison;

/// <summary>An etcdctl command that runs beside those behind it: <c>first: etcdctl lock l</c>.</summary>
internal sealed class Job(CapturedProcess process) : IAsyncDisposable
{
    private int _told;

    /// <summary>Waits until it has printed that many more lines.</summary>
    /// <param name="lines">How many.</param>
    /// <param name="isEndless">Whether it may have printed more by now: only those that were waited for are told, and not all.</param>
    /// <param name="cancellation">Ends it.</param>
    public async Task<IEnumerable<string>> PrintsAsync(int lines, bool isEndless, CancellationToken cancellation)
    {
        await process.WaitUntilAsync($"{lines} more lines", () => new(process.StdoutLines.Count >= _told + lines), cancellation);
        string[] news = [.. process.StdoutLines.Skip(_told).Take(isEndless ? lines : int.MaxValue)];
        _told += news.Length;
        return TranscriptOutputNormalizer.Of(news);
    }

    /// <summary>Writes a line to its stdin.</summary>
    public void Reads(string line) => process.Write(line + "\n");

    /// <summary>Ends its stdin, and tells how it ends.</summary>
    public Task<IEnumerable<string>> ReadsNoMoreAsync(CancellationToken cancellation)
    {
        process.EndInput();
        return EndsAsync(cancellation);
    }

    /// <summary>Interrupts it as Ctrl+C does, and tells how it ends.</summary>
    public Task<IEnumerable<string>> IsInterruptedAsync(CancellationToken cancellation)
    {
        process.Send(Signal.Interrupt);
        return EndsAsync(cancellation);
    }

    /// <summary>Ends it.</summary>
    public void Kill() => process.Send(Signal.Kill);

    /// <summary>Waits for its end, and tells all that it has printed since it was last heard.</summary>
    public async Task<IEnumerable<string>> EndsAsync(CancellationToken cancellation)
    {
        CommandResult result = await process.WaitForExitAsync(cancellation);
        string news = string.Concat(process.StdoutLines.Skip(_told).Select(l => l + "\n"));
        return TranscriptOutputNormalizer.Of(result with { Stdout = news });
    }

    public ValueTask DisposeAsync() => process.DisposeAsync();
}
