using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Diagnostics;

/// <summary>A formatted line, including its line break.</summary>
internal readonly record struct OutputLine(LogLevel Level, string Caller, byte[] Bytes);

/// <summary>
/// Writes lines to an output on a dedicated thread, so that no caller waits for a full pipe or a stalled disk. A full queue drops its
/// oldest lines, because the newest say why a process ended. Once the output resumes, one line reports the gap. Thread-safe.
/// </summary>
internal sealed class QueuedOutput
{
    private readonly ILogOutput _output;
    private readonly Func<long, OutputLine> _describeGap;
    private readonly StripedCounter _droppedTotal;
    private readonly Thread _writer;

    // Guards the fields below. Never held during a write.
    private readonly object _gate = new();
    private readonly Queue<OutputLine> _lines = new();
    private long _queuedBytes;
    private long _dropped;
    private bool _isComplete;

    /// <summary>Starts the writer thread.</summary>
    /// <param name="output">The output. The writer thread disposes of it, since closing a file can block too.</param>
    /// <param name="describeGap">Formats the line that reports a number of dropped lines.</param>
    /// <param name="droppedTotal">The metric that counts them.</param>
    public QueuedOutput(ILogOutput output, Func<long, OutputLine> describeGap, StripedCounter droppedTotal)
    {
        _output = output;
        _describeGap = describeGap;
        _droppedTotal = droppedTotal;
        _writer = new Thread(WriteAll) { Name = "etcd-logger", IsBackground = true };
        _writer.Start();
    }

    /// <summary>Queues a line. Does nothing after <see cref="Complete"/>.</summary>
    public void Add(OutputLine line)
    {
        lock (_gate)
        {
            if (_isComplete)
                return;

            _queuedBytes += line.Bytes.Length;
            while (_queuedBytes > Limits.LoggerQueueBytesMax && _lines.TryDequeue(out OutputLine oldest))
            {
                _queuedBytes -= oldest.Bytes.Length;
                _dropped++;
                _droppedTotal.Add();
            }

            _lines.Enqueue(line);
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Accepts no more lines, and waits up to <paramref name="timeout"/> until the queued ones are written.</summary>
    /// <returns>False if it timed out.</returns>
    public bool Complete(TimeSpan timeout)
    {
        lock (_gate)
        {
            _isComplete = true;
            Monitor.Pulse(_gate);
        }

        return _writer.Join(timeout);
    }

    private void WriteAll()
    {
        long unreported = 0;
        while (Take() is (OutputLine line, long droppedBefore))
        {
            unreported += droppedBefore;
            if (unreported > 0 && TryWrite(_describeGap(unreported)))
                unreported = 0;

            if (!TryWrite(line))
            {
                unreported++;
                _droppedTotal.Add();
            }
        }

        _output.Dispose();
    }

    /// <summary>Waits for the next line; null after the last one.</summary>
    private (OutputLine Line, long DroppedBefore)? Take()
    {
        lock (_gate)
        {
            while (_lines.Count == 0 && !_isComplete)
                Monitor.Wait(_gate);

            if (!_lines.TryDequeue(out OutputLine line))
                return null;

            _queuedBytes -= line.Bytes.Length;
            long dropped = _dropped;
            _dropped = 0;
            return (line, dropped);
        }
    }

    private bool TryWrite(OutputLine line)
    {
        try
        {
            _output.Write(line.Level, line.Caller, line.Bytes);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException)
        {
            // The disk is full, or the reader is gone. .NET reports a file at its size limit (EFBIG) as an argument out of range.
            return false;
        }
    }
}
