namespace Etcd.Client.Hosting;

/// <summary>A job that one instance runs for each occurrence of a schedule, each time in a scope of its own.</summary>
/// <example>
/// <code>
/// internal sealed class NightlyReport(IEtcdClient etcd) : IScheduledJob
/// {
///     public async Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken)
///     {
///         EtcdTxnResult write = await etcd.Kv.CommitAsync(
///             new EtcdTxn().If(occurrence.StillHeld).Then(EtcdOp.Put($"reports/{occurrence.Time:yyyy-MM-dd}", "done")), null, stoppingToken);
///         if (!write.Succeeded)
///             throw new InvalidOperationException("The run has lost its claim.");
///     }
/// }
/// </code>
/// </example>
public interface IScheduledJob
{
    /// <summary>
    /// Runs the job. Returning counts as success, unless its token has fired. An exception is logged and recorded, and the run is
    /// not repeated.
    /// </summary>
    /// <param name="occurrence">The occurrence, with its fencing token.</param>
    /// <param name="stoppingToken">
    /// Fires when a shutdown has used up its time (see <see cref="EtcdScheduleOptions.ShutdownGrace"/>), the run times out or is
    /// cancelled, or the claim is or may soon be lost. The run then does not count as a success.
    /// </param>
    Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken);
}
