using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Diagnostics;

/// <summary>Logs an outage when it begins and when it is over, however many attempts fail in between. Safe for concurrent use.</summary>
internal sealed class OutageLog(ILogger log)
{
    private string? _reason;

    /// <summary>Why etcd refuses the watch; null if the watch works, or if etcd is merely unavailable.</summary>
    public string? Refusal => Volatile.Read(ref _reason) is { Length: > 0 } reason ? reason : null;

    /// <summary>
    /// Records a failure. Returns whether to log it: it is the first of an outage, or its reason differs from the last one.
    /// </summary>
    /// <param name="reason">A text that distinguishes the causes of failures.</param>
    public bool Begin(string reason) => Interlocked.Exchange(ref _reason, reason) != reason;

    /// <summary>Records that etcd responds again.</summary>
    /// <param name="isLogged">Whether another message already reports the recovery.</param>
    public void End(bool isLogged = false)
    {
        // This is called for every change, so check with a cheap read first.
        if (Volatile.Read(ref _reason) is not null && Interlocked.Exchange(ref _reason, null) is not null && !isLogged)
            ConfigurationLog.WatchResumed(log);
    }
}
