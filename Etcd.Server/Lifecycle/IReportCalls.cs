using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Peers;

namespace Etcd.Server.Lifecycle;

/// <summary>Calls another process's <see cref="ProcessStatus"/>. No response is a <see cref="PeerCallException"/>.</summary>
internal interface IReportCalls
{
    /// <exception cref="NotSupportedException">A process has responded that has no such reports.</exception>
    Task<MemberReport> ReportAsync(string url, bool forRecovery, CancellationToken cancellation);

    /// <returns>Why the order was refused; null if it was accepted.</returns>
    Task<string?> OrderAsync(string url, RecoveryOrder order, CancellationToken cancellation);
}
