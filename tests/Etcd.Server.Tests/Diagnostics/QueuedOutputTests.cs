using System.Text;
using Etcd.Server.Diagnostics;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Tests.Diagnostics;

/// <summary>Goal: each line is either written or reported as dropped, in its place.</summary>
public sealed class QueuedOutputTests
{
    private readonly List<string> _written = [];

    [Fact]
    public void A_full_queue_drops_its_oldest_lines()
    {
        using var turns = new Barrier(2);
        QueuedOutput queue = Start(line =>
        {
            if (line == "blocks" && Meet())
                Meet();
        });
        queue.Add(Line("blocks"));
        Assert.True(Meet());

        foreach (string text in (string[])["a", "b", "c", "d", "e"])
            queue.Add(Line(text.PadRight(Limits.LoggerQueueBytesMax / 2)));

        Assert.True(Meet());
        queue.Complete(Patience);
        Assert.Equal(["blocks", "3 dropped", "d", "e"], _written);

        bool Meet() => turns.SignalAndWait(Patience, CancellationToken.None);
    }

    [Fact]
    public void Failed_writes_are_reported_once_the_output_works_again()
    {
        int writes = 0;
        QueuedOutput queue = Start(_ =>
        {
            // The first line, the report of it, and the second line.
            if (++writes <= 3)
                throw new IOException("No space left on device");
        });

        foreach (string text in (string[])["a", "b", "c", "d"])
            queue.Add(Line(text));

        queue.Complete(Patience);
        Assert.Equal(["2 dropped", "c", "d"], _written);
    }

    private static OutputLine Line(string text) => new(LogLevel.Warning, "test", Encoding.UTF8.GetBytes(text));

    private QueuedOutput Start(Action<string> beforeWrite) =>
        new(new Output(beforeWrite + _written.Add), count => Line($"{count} dropped"), LoggerMetrics.DroppedLines);

    private sealed class Output(Action<string> write) : ILogOutput
    {
        public void Write(LogLevel level, string caller, ReadOnlySpan<byte> line) => write(Encoding.UTF8.GetString(line).TrimEnd());

        public void Dispose()
        {
        }
    }
}
