using Etcd.Protocol.Errors;
using Etcd.Server.Node;
using Etcd.Server.Storage.Disk;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Integrity;

/// <summary>Schedules the comparisons of the members' data. The leader runs them; the others answer.</summary>
/// <param name="node">The node.</param>
/// <param name="hashes">Provides the hashes.</param>
/// <param name="options">Which checks run, and how often.</param>
/// <param name="timeout">How long a member may take to answer.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">Logs the results.</param>
internal sealed class IntegrityMonitor(
    MemberNode node, IHashSource hashes, IntegrityOptions options, TimeSpan timeout, TimeProvider clock, ILogger log)
{
    // A timer cannot wait for more than 49 days, but a flag may ask for it.
    private static readonly TimeSpan WaitMax = TimeSpan.FromDays(1);

    // Time for a returning member to catch up. It is also the minimum time between two checks if a link flaps.
    private static readonly TimeSpan ReturnInterval = TimeSpan.FromSeconds(20);

    private int _hasReturned;

    /// <summary>Compares this member's data with the others' at startup.</summary>
    /// <exception cref="DataInconsistencyException">They differ: this member must not serve.</exception>
    public async Task CheckAtStartAsync(CancellationToken stop)
    {
        string self = hashes.Self.ToString();
        IntegrityLogMessages.InitialCheckStarting(log, self, timeout.ToString());
        if (!await InitialCorruptionCheck.PassesAsync(hashes, log, stop))
        {
            var failure = new DataInconsistencyException($"{self} found data inconsistency with peers");
            IntegrityLogMessages.InitialCheckFailed(log, failure.Message);
            throw failure;
        }

        IntegrityLogMessages.InitialCheckPassed(log, self);
    }

    /// <summary>
    /// Brings the next full comparison forward. A member that returns may have another history, which the exchange of terms can miss. Any thread.
    /// </summary>
    public void OnPeerReached() => Volatile.Write(ref _hasReturned, 1);

    /// <summary>Runs the periodic checks until cancelled.</summary>
    public Task RunAsync(CancellationToken stop) => Task.WhenAll(CheckPeriodicallyAsync(stop), CheckCompactionsAsync(stop));

    private Task CheckPeriodicallyAsync(CancellationToken stop)
    {
        if (options.CheckInterval == TimeSpan.Zero)
            return Task.CompletedTask;

        IntegrityLogMessages.PeriodicCheckEnabled(log, hashes.Self.ToString(), options.CheckInterval.ToString());
        var check = new PeriodicCorruptionCheck(hashes, log);
        return Task.WhenAll(
            RunPeriodicallyAsync(options.CheckInterval, check.RunAsync, stop),
            RunPeriodicallyAsync(ReturnInterval, token => CheckReturnedAsync(check, token), stop));
    }

    private async Task CheckReturnedAsync(PeriodicCorruptionCheck check, CancellationToken stop)
    {
        try
        {
            if (Interlocked.Exchange(ref _hasReturned, 0) != 0)
                await check.RunAsync(stop);
        }
        catch (EtcdErrorException)
        {
            OnPeerReached();
            throw;
        }
    }

    private Task CheckCompactionsAsync(CancellationToken stop) => options.ChecksCompactions
        ? RunPeriodicallyAsync(options.CompactionCheckInterval, new CompactionHashCheck(hashes, timeout, log).RunAsync, stop)
        : Task.CompletedTask;

    private async Task RunPeriodicallyAsync(TimeSpan interval, Func<CancellationToken, Task> check, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                await WaitAsync(interval, stop);
                if (node.LeadsIn != default)
                    await check(stop);
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (EtcdErrorException e)
            {
                IntegrityLogMessages.PeriodicCheckFailed(log, e.Error.Text);
            }
            catch (StoreException e)
            {
                // This member's own data could not be read. The store repair already knows.
                IntegrityLogMessages.PeriodicCheckFailed(log, e.Message);
            }
            catch (Exception e)
            {
                node.Fail(e);
                return;
            }
        }
    }

    private async Task WaitAsync(TimeSpan interval, CancellationToken stop)
    {
        for (TimeSpan left = interval; left > TimeSpan.Zero; left -= WaitMax)
            await Task.Delay(left < WaitMax ? left : WaitMax, clock, stop);
    }
}

/// <summary>Which comparisons run, and how often.</summary>
/// <param name="CheckInterval">Between two full comparisons (--corrupt-check-time); zero for none.</param>
/// <param name="ChecksCompactions">Whether to compare the hashes of compactions (the feature gate CompactHashCheck).</param>
/// <param name="CompactionCheckInterval">Between two of those comparisons (--compact-hash-check-time).</param>
internal sealed record IntegrityOptions(TimeSpan CheckInterval, bool ChecksCompactions, TimeSpan CompactionCheckInterval);

/// <summary>This member's data differ from the other members'.</summary>
/// <param name="message">etcd's text.</param>
internal sealed class DataInconsistencyException(string message) : Exception(message);
