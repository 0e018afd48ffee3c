using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Peers;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// Calls another process's <see cref="ProcessStatus"/>. Throws <see cref="PeerCallException"/> if there is no response.
/// </summary>
internal interface IReportCalls
{
    /// <exception cref="NotSupportedException">The process responded, but does not support reports.</exception>
    Task<MemberReport> ReportAsync(string url, bool forRecovery, CancellationToken cancellation);

    /// <returns>Why the order was refused; null if it was accepted.</returns>
    Task<string?> OrderAsync(string url, RecoveryOrder order, CancellationToken cancellation);
}
