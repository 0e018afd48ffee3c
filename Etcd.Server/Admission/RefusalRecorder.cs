using System.Text.Json;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Admission;

/// <summary>
/// Every refusal goes through this type, which counts it, logs it with throttling, and returns etcd's error. Thread-safe.
/// </summary>
internal sealed class RefusalRecorder(TimeProvider clock, ILogger log)
{
    private static readonly Refusal[] Reasons = Enum.GetValues<Refusal>();
    private static readonly string[] Labels = Array.ConvertAll(Reasons, static r => JsonNamingPolicy.SnakeCaseLower.ConvertName(r.ToString()));

    private readonly long[] _counts = new long[Reasons.Length];
    private readonly LoggerThrottle[] _lines = Array.ConvertAll(Reasons, _ => new LoggerThrottle(clock, TimeSpan.FromSeconds(10)));
    private readonly LoggerThrottle[] _reports = Array.ConvertAll(Reasons, _ => new LoggerThrottle(clock, TimeSpan.FromSeconds(10)));

    /// <summary>The counts by label, including zeros, so that a rate exists from the first refusal on.</summary>
    public IEnumerable<(string Reason, long Count)> All => Reasons.Select(reason => (LabelOf(reason), this[reason]));

    public long this[Refusal reason] => Volatile.Read(ref _counts[(int)reason]);

    public static string LabelOf(Refusal reason) => Labels[(int)reason];

    /// <summary>Records a call that is served although it exceeds a limit.</summary>
    public void Report(Refusal reason, string what, Caller caller)
    {
        caller.CountReport();
        if (_reports[(int)reason].IsDue())
            AdmissionLogMessages.Reported(log, LabelOf(reason), what, caller.Name, caller.Reports);
    }

    /// <summary>Counts a refusal that its caller logs.</summary>
    public void Count(Refusal reason) => Interlocked.Increment(ref _counts[(int)reason]);

    /// <summary>Records a refusal.</summary>
    /// <param name="reason">The limit.</param>
    /// <param name="what">The method or the kind of command.</param>
    /// <param name="reservationHolder">The client, if it is known.</param>
    /// <param name="retryAfter">When the call would be admitted, if that is known.</param>
    /// <returns>The error for the client.</returns>
    public EtcdError Refuse(Refusal reason, string what, IReservationHolder? reservationHolder = null, TimeSpan? retryAfter = null)
    {
        long total = Interlocked.Increment(ref _counts[(int)reason]);
        if (_lines[(int)reason].IsDue())
            AdmissionLogMessages.Refused(log, LabelOf(reason), what, reservationHolder?.Address ?? "", reservationHolder?.Caller?.Name ?? "", total, AdviceFor(reason));

        EtcdError error = reason switch
        {
            Refusal.CallSize or Refusal.RequestSize or Refusal.TxnSize => EtcdErrors.RequestTooLarge,
            Refusal.State or Refusal.Quota or Refusal.Metadata or Refusal.Reserve => EtcdErrors.NoSpace,
            _ => EtcdErrors.TooManyRequests,
        };
        reservationHolder?.Caller?.CountRefusal();
        reservationHolder?.Explain(reason, error == EtcdErrors.TooManyRequests ? retryAfter ?? PauseFor(reason) : null);
        return error;
    }

    // Queues and memory drain within a few commits; leases and shares take longer.
    private static TimeSpan PauseFor(Refusal reason) => TimeSpan.FromMilliseconds(reason is Refusal.FairShare or Refusal.UserLeases ? 1000 : 50);

    private static string AdviceFor(Refusal reason) => reason switch
    {
        Refusal.Connections => "share connections, or raise the memory limit",
        Refusal.Calls or Refusal.Memory => "send fewer or smaller requests at once, or raise the memory limit",
        Refusal.Watchers => "watch prefixes instead of single keys, or raise the memory limit",
        Refusal.CallSize => "read in pages, omit prev_kv, or raise the memory limit",
        Refusal.RequestSize => "send less, or raise --max-request-bytes",
        Refusal.TxnSize => "split the transaction",
        Refusal.WriteQueue or Refusal.ForwardedWrites => "send fewer writes at once, and check the disks",
        Refusal.Passwords => "reuse tokens instead of signing in for each call",
        Refusal.State => "delete keys, write once more and compact, or raise the memory limit",
        Refusal.Quota => "delete, compact and defragment, or raise --quota-backend-bytes",
        Refusal.Metadata => "delete users, roles or alarms, or raise the memory limit",
        Refusal.WatchRevision => "change fewer keys at once, or raise the memory limit",
        Refusal.Stalled => "check the client: it stopped sending its request or reading its response",
        Refusal.FairShare => "slow this caller down: it crowds out the others",
        Refusal.Reserve => "find the writer with etcdctl top, then delete and compact, or raise --quota-backend-bytes or the memory limit",
        Refusal.UserRequests or Refusal.UserWriteBytes or Refusal.UserWatches or Refusal.UserLeases => "fix this caller, or raise its --user-limits",
        _ => "raise the memory limit",
    };
}
