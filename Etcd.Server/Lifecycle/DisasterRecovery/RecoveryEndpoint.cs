using System.Text.Json;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Etcd.Server.Wal;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>
/// A process's part in a recovery (docs/recovery.md): reports on the peer port what it has, and accepts one order at a time. It outlives the
/// members that the process runs. Any thread.
/// </summary>
internal sealed class RecoveryEndpoint(ServerOptions options, IFileSystem files, ILogger log)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource<RecoveryOrder> _ordered = TaskSource.New<RecoveryOrder>();
    private volatile Func<CancellationToken, Task<MemberReport>>? _describe;

    /// <summary>Why the last recovery failed; null if none has, or another has begun.</summary>
    public string? Failure
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    /// <summary>How many recoveries have failed in this process, and the timestamp of the last failure.</summary>
    public (int Count, long At) Failures { get; private set; }

    /// <summary>The member starts, or starts again. Returns the next order; the member must then stop, and <see cref="RunAsync"/> follows.</summary>
    public Task<RecoveryOrder> Restart()
    {
        lock (_gate)
        {
            _describe = null;
            _ordered = TaskSource.New<RecoveryOrder>();
            return _ordered.Task;
        }
    }

    /// <summary>The member is running.</summary>
    /// <param name="describe">Reports what only a running member knows.</param>
    public void ShowRunning(Func<CancellationToken, Task<MemberReport>> describe) => _describe = describe;

    /// <summary>The member has stopped, and has data.</summary>
    public void ShowIdle(MemberCondition condition) => _describe = _ => Task.FromResult(new MemberReport(condition));

    /// <summary>Accepts an order, unless there is one.</summary>
    public bool TryOrder(RecoveryOrder order)
    {
        lock (_gate)
        {
            if (_ordered.Task.IsCompleted)
                return false;

            Failure = null;
            return _ordered.TrySetResult(order);
        }
    }

    /// <summary>Carries an order out. After a failure, which is logged and reported, the data directory is as before.</summary>
    public async Task RunAsync(RecoveryOrder order, CancellationToken cancellation)
    {
        RecoveryLog.Recovering(log, order.DescribeSource());
        try
        {
            RecoveredStart start = await new RecoveryRun(options, files, order, log).RunAsync(cancellation);
            RecoveryLog.Recovered(log, order.DescribeSource(), start.Restored, start.Revision, start.Leases, new MemberId(order.Member).ToString());
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException or InsufficientMemoryException)
        {
            RecoveryLog.Failed(log, order.DescribeSource(), e.Message);
            Failures = (Failures.Count + 1, TimeProvider.System.GetTimestamp());
            Failure = e.Message;
        }
    }

    /// <summary>GET returns a <see cref="MemberReport"/>; POST takes a <see cref="RecoveryOrder"/>.</summary>
    public async Task ServeAsync(HttpContext http)
    {
        if (HttpMethods.IsGet(http.Request.Method))
        {
            MemberReport report = await ReportAsync(http.RequestAborted);
            await PeerReply.BytesAsync(http, "application/json", JsonSerializer.SerializeToUtf8Bytes(report, RecoveryJson.Default.MemberReport));
        }
        else if (await FirstStartEndpoints.ReadAsync(http, static body => JsonSerializer.Deserialize(body.Span, RecoveryJson.Default.RecoveryOrder)
            ?? throw new JsonException()) is { } order)
        {
            MemberReport report = await ReportAsync(http.RequestAborted);
            string? refusal = report.HasQuorum ? "it has a quorum"
                : report.Condition == MemberCondition.Starting ? "it is starting"
                : TryOrder(order) ? null
                : "it is already recovering";
            await (refusal is null ? PeerReply.BytesAsync(http, "application/json", "{}"u8.ToArray()) : PeerReply.ErrorAsync(http, StatusCodes.Status409Conflict, refusal));
        }
    }

    private async Task<MemberReport> ReportAsync(CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_ordered.Task.IsCompleted)
                return new MemberReport(MemberCondition.Recovering);
        }

        MemberReport report = !WriteAheadLog.Exists(files, options.EffectiveWalDir) ? new(MemberCondition.Empty)
            : _describe is { } describe ? await describe(cancellation)
            : new(MemberCondition.Starting);
        if (report is { HasQuorum: false, Condition: not (MemberCondition.Empty or MemberCondition.Starting) })
            report = await LongWork.RunAsync(() => StoredLog.Describe(report, options, files), cancellation);

        return report with { Failure = Failure };
    }
}
