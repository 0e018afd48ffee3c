using System.Globalization;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Hosting;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Wal;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Diagnostics;

/// <summary>
/// Logs slow operations, with the texts and field names that operators and their tools know from etcd's log. Any thread; callers never wait: lines
/// are formatted on another thread, because that parses the whole request again. A few lines per text are logged each second; the next
/// line says how many were left out.
/// </summary>
/// <param name="log">The log.</param>
/// <param name="clock">The clock.</param>
/// <param name="expected">How long a request may take before it counts as slow.</param>
internal sealed class SlowRequestLogger(ILogger log, TimeProvider clock, TimeSpan expected)
{
    // A request that would take more memory than this when parsed is described only by its size.
    private const int ObjectBytesMax = 512 * 1024;

    /// <summary>The limit per message text. When the member is slow, thousands of requests are slow.</summary>
    public const int LinesPerSecond = 5;

    private readonly Lines _requests = new("apply request took too long", log, clock);
    private readonly Lines _syncs = new("slow fdatasync", log, clock);
    private readonly Lines _reads = new("waiting for ReadIndex response took too long, retrying", log, clock);
    private readonly Lines _calls = new("request stats", log, clock);

    /// <summary>Logs a request that was slow to apply.</summary>
    public void Applied(SlowRequest slow) => _requests.Warn(() =>
    {
        (string prefix, string answer) = slow.Kind switch
        {
            SlowRequestKind.Range => ("read-only range ", $"range_response_count:{slow.Count} size:{slow.Size}"),
            SlowRequestKind.ReadOnlyTxn => ("read-only txn ", $"size:{slow.Size}"),
            _ => ("", $"size:{slow.Size}"),
        };
        return
        [
            new("took", GoDuration.ToText(slow.Took)),
            new("expected-duration", GoDuration.ToText(expected)),
            new("prefix", prefix),
            new("request", TextOf(slow)),
            new("response", slow.Error is null ? answer : ""),
            .. slow.Error is { } error ? [new KeyValuePair<string, object?>("error", error.Text)] : Array.Empty<KeyValuePair<string, object?>>(),
        ];
    });

    /// <summary>Logs a slow sync of the write-ahead log.</summary>
    public void Synced(TimeSpan took) => _syncs.Warn(
        () => [new("took", GoDuration.ToText(took)), new("expected-duration", GoDuration.ToText(WalMetrics.SlowSync))]);

    /// <summary>Logs that the leader did not answer a read index request in time, and was asked again.</summary>
    public void ReadIndexRetried(ulong requestId, int milliseconds) => _reads.Warn(
        () => [new("sent-request-id", requestId), new("retry-timeout", GoDuration.ToText(TimeSpan.FromMilliseconds(milliseconds)))]);

    /// <summary>Logs a slow call. The details that etcd logs about its messages are not available here.</summary>
    public void Called(string method, string remote, TimeSpan took)
    {
        DateTimeOffset began = clock.GetUtcNow() - took;
        _calls.Warn(() =>
        [
            new("start time", began.ToString("yyyy-MM-ddTHH:mm:ss.ffffffZ", CultureInfo.InvariantCulture)),
            new("time spent", GoDuration.ToText(took)),
            new("remote", remote),
            new("response type", method),
        ]);
    }

    private static string TextOf(in SlowRequest slow)
    {
        MessageDescriptor type = slow.Kind switch
        {
            SlowRequestKind.Range => RangeRequest.Descriptor,
            SlowRequestKind.ReadOnlyTxn => TxnRequest.Descriptor,
            _ => InternalRaftRequest.Descriptor,
        };
        try
        {
            bool isPlain = MessageSize.Of(slow.Message.Span, type) <= slow.Message.Length + ObjectBytesMax;
            return isPlain ? RequestText.Of(type.Parser.ParseFrom(slow.Message.Span)) : $"{slow.Message.Length} bytes";
        }
        catch (InvalidProtocolBufferException)
        {
            // For example, entries of etcd's v2 API.
            return $"{slow.Message.Length} bytes";
        }
    }

    /// <summary>The rate-limited lines of one text.</summary>
    private sealed class Lines(string message, ILogger log, TimeProvider clock)
    {
        private readonly Lock _gate = new();
        private long _began;
        private int _written;
        private int _leftOut;

        public void Warn(Func<List<KeyValuePair<string, object?>>> values)
        {
            if (log.IsEnabled(LogLevel.Warning) && TryBegin(out int leftOut))
                ThreadPool.UnsafeQueueUserWorkItem(_ => Write(values, leftOut), null);
        }

        private bool TryBegin(out int leftOut)
        {
            lock (_gate)
            {
                long now = clock.GetTimestamp();
                if (_written == 0 || clock.GetElapsedTime(_began, now) >= TimeSpan.FromSeconds(1))
                    (_began, _written) = (now, 0);

                leftOut = _leftOut;
                bool may = _written < LinesPerSecond;
                _written += may ? 1 : 0;
                _leftOut = may ? 0 : _leftOut + 1;
                return may;
            }
        }

        private void Write(Func<List<KeyValuePair<string, object?>>> values, int leftOut)
        {
            try
            {
                List<KeyValuePair<string, object?>> state = values();
                if (leftOut > 0)
                    state.Add(new("left-out", leftOut));

                log.Log(LogLevel.Warning, default, state, null, (_, _) => message);
            }
            catch (Exception)
            {
                // The log may be closed before the last line, or belong to the host application. A lost line must not fail the member.
            }
        }
    }
}
