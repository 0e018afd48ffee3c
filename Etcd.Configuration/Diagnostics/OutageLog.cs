using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Diagnostics;

/// <summary>Logs an outage when it begins and when it is over, however many attempts fail in between. Safe for concurrent use.</summary>
internal sealed class OutageLog(ILogger log)
{
    private string? _reason;

    /// <summary>Why etcd refuses the watch; null if it works, or is only away.</summary>
    public string? Refusal => Volatile.Read(ref _reason) is { Length: > 0 } reason ? reason : null;

    /// <summary>Records a failure. Returns whether it is news: the first of an outage, or for another reason than the last one.</summary>
    /// <param name="reason">What tells one reason from another.</param>
    public bool Begin(string reason) => Interlocked.Exchange(ref _reason, reason) != reason;

    /// <summary>Records that etcd responds again.</summary>
    /// <param name="isLogged">Whether another message says so.</param>
    public void End(bool isLogged = false)
    {
        // Called for every change, so look first.
        if (Volatile.Read(ref _reason) is not null && Interlocked.Exchange(ref _reason, null) is not null && !isLogged)
            ConfigurationLog.WatchResumed(log);
    }
}
