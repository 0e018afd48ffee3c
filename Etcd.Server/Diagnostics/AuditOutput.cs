using System.Text;
using Etcd.Server.Api.Audit;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Diagnostics;

/// <summary>Queues audit records for their own writer thread. Records that a slow or failing output loses are counted, and the gap is marked.</summary>
internal sealed class AuditOutput(ILogOutput output, TimeProvider clock, ILogger logger) : IAuditOutput
{
    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(1);

    private readonly QueuedOutput _queue = new(
        new Guarded(output, new LoggerThrottle(clock, TimeSpan.FromMinutes(1)), logger),
        count => Line(Encoding.UTF8.GetBytes($"{{\"time\":\"{clock.GetUtcNow().UtcDateTime:O}\",\"dropped\":{count}}}\n")),
        LoggerMetrics.DroppedAuditRecords);

    /// <inheritdoc/>
    public void Add(byte[] line) => _queue.Add(Line(line));

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_queue.Complete(FlushTimeout))
            AuditOutputLogMessages.NotFlushed(logger);
    }

    private static OutputLine Line(byte[] bytes) => new(LogLevel.Information, "audit", bytes);

    /// <summary>Reports failed writes. A full disk may have taken part of a line, so the next write starts a new one.</summary>
    private sealed class Guarded(ILogOutput output, LoggerThrottle throttle, ILogger logger) : ILogOutput
    {
        private bool _hasFailed;

        public void Write(LogLevel level, string caller, ReadOnlySpan<byte> line)
        {
            try
            {
                output.Write(level, caller, _hasFailed ? [(byte)'\n', .. line] : line);
                _hasFailed = false;
            }
            catch (Exception e)
            {
                _hasFailed = true;
                if (throttle.IsDue())
                    AuditOutputLogMessages.WriteFailed(logger, e.Message);

                throw;
            }
        }

        public void Dispose() => output.Dispose();
    }
}
