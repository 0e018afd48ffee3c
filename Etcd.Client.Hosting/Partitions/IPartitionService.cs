namespace Etcd.Client.Hosting;

/// <summary>A service that runs once for each partition that this instance owns, each time in a scope of its own.</summary>
/// <example>
/// <code>
/// internal sealed class OutboxSender(IEtcdClient etcd) : IPartitionService
/// {
///     public async Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken)
///     {
///         using var second = new PeriodicTimer(TimeSpan.FromSeconds(1));
///         while (await second.WaitForNextTickAsync(stoppingToken))
///         {
///             EtcdTxnResult write = await etcd.Kv.CommitAsync(
///                 new EtcdTxn().If(partition.StillHeld).Then(EtcdOp.Delete(EtcdRange.Prefix($"sent/{partition.Name}/"))), null, stoppingToken);
///             if (!write.Succeeded)
///                 throw new InvalidOperationException("The partition is lost.");
///         }
///     }
/// }
/// </code>
/// </example>
public interface IPartitionService
{
    /// <summary>Does a partition's work until it is told to stop. If it throws or returns before that, it is logged and restarted.</summary>
    /// <param name="partition">The partition, with its fencing token.</param>
    /// <param name="stoppingToken">
    /// Fires when the partition moves, the application stops, or the partition is or may soon be lost. The next owner waits until
    /// this method has returned, unless the partition is lost.
    /// </param>
    Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken);
}
