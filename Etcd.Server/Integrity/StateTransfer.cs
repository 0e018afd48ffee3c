using Etcd.Protocol.Errors;
using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Integrity;

/// <summary>The result of an attempt to take over a member's state.</summary>
internal enum TransferResult
{
    /// <summary>The state has replaced this member's.</summary>
    Taken,

    /// <summary>The download or the installation failed.</summary>
    Failed,

    /// <summary>The member is sending its state to another one.</summary>
    Busy,

    /// <summary>This member's disk has no space for the state.</summary>
    NoSpace,

    /// <summary>This member leads, so it cannot stop applying.</summary>
    Leads,
}

/// <summary>
/// Replaces this member's state with the whole state of another one. Applying pauses meanwhile, so a leader first hands over its leadership. If no
/// member takes over, it keeps leading without a repair until the next try. Neither the download nor the catch-up to the state's index has a total
/// time limit: each is aborted when it makes no more progress.
/// </summary>
internal sealed class StateTransfer(RepairDependencies dependencies)
{
    // On top of the request timeout, which covers a linearizable read without a quorum: time to pin the state, and for the network.
    private static readonly TimeSpan HeadMargin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan HandOverTimeout = TimeSpan.FromSeconds(5);

    // When the state is requested, the entries up to its index are already on their way here.
    private static readonly TimeSpan InstallStall = TimeSpan.FromSeconds(30);

    private readonly StateDownload _download = new(
        dependencies.Files, dependencies.SnapshotFolder, dependencies.Calls, dependencies.RequestTimeout + HeadMargin, dependencies.Clock);

    private readonly string _self = dependencies.Self.ToString();

    /// <summary>If this member leads, hands leadership over to the first member that accepts it.</summary>
    /// <param name="others">The candidates.</param>
    /// <param name="stop">Cancelled when the member stops.</param>
    public async Task HandOverAsync(IEnumerable<Member> others, CancellationToken stop)
    {
        foreach (Member target in others.Where(m => !m.IsLearner))
        {
            if (dependencies.Node.LeadsIn == default)
                return;

            try
            {
                await dependencies.Node.TransferLeadershipAsync(target.Id, HandOverTimeout).WaitAsync(HandOverTimeout, dependencies.Clock, stop);
            }
            catch (Exception e) when (!stop.IsCancellationRequested && e is EtcdErrorException or TimeoutException)
            {
                RepairLogMessages.HandOverFailed(dependencies.Log, _self, e.Message);
            }
        }
    }

    /// <summary>Takes over the state of a member.</summary>
    public async Task<TransferResult> TakeFromAsync(Member source, CancellationToken stop)
    {
        // From here on, apply nothing that the incoming state may lack.
        if (!dependencies.Node.HoldApply(default))
            return TransferResult.Leads;

        RepairLogMessages.Asking(dependencies.Log, _self, source.Id.ToString(), dependencies.Node.Applied.Value);
        try
        {
            using StateDownload.Received state = await _download.FromAsync(source.PeerUrls, HoldApplyAt, stop);
            if (!await InstallAsync(state, stop))
                throw new TimeoutException($"this member did not reach entry {state.Index} or did not stop there");

            dependencies.Metrics.RepairsFromMembers.Add();
            RepairLogMessages.Repaired(dependencies.Log, _self, source.Id.ToString(), state.Index.Value, state.Term.Value, state.Bytes);
            return TransferResult.Taken;
        }
        catch (PeerBusyException e)
        {
            RepairLogMessages.Failed(dependencies.Log, _self, source.Id.ToString(), e.Message);
            return TransferResult.Busy;
        }
        catch (FileSystemException e) when (e.Error == FileSystemError.NoSpace)
        {
            RepairLogMessages.Failed(dependencies.Log, _self, source.Id.ToString(), e.Message);
            return TransferResult.NoSpace;
        }
        catch (Exception e) when (!stop.IsCancellationRequested
            && e is EtcdErrorException or IOException or InvalidDataException
                or TimeoutException or OperationCanceledException or HttpRequestException)
        {
            RepairLogMessages.Failed(dependencies.Log, _self, source.Id.ToString(), e.Message);
            return TransferResult.Failed;
        }
        finally
        {
            dependencies.Node.ReleaseApply();
        }
    }

    private void HoldApplyAt(LogIndex index)
    {
        if (!dependencies.Node.HoldApply(index))
            throw new IOException("this member was elected leader and must keep applying entries");
    }

    /// <summary>Installs the state once this member has reached its index. There is no time limit as long as it gets closer.</summary>
    private async Task<bool> InstallAsync(StateDownload.Received state, CancellationToken stop)
    {
        using var given = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task<bool> installing = dependencies.Node.ReplaceStateAsync(state.Index, state.Term, state.Open, given.Token);
        (LogIndex Committed, LogIndex Applied) seen = Progress(state.Index);
        while (!installing.IsCompleted)
        {
            await installing.WaitAtMostAsync(InstallStall, dependencies.Clock, stop);
            (LogIndex Committed, LogIndex Applied) now = Progress(state.Index);
            if (!installing.IsCompleted && (now == seen || stop.IsCancellationRequested))
            {
                // No effect if the installation has begun.
                given.Cancel();
                break;
            }

            seen = now;
        }

        bool isInstalled = await installing;
        stop.ThrowIfCancellationRequested();
        return isInstalled;
    }

    // Cap both at the state's index: progress beyond it does not matter here.
    private (LogIndex Committed, LogIndex Applied) Progress(LogIndex index)
    {
        LogIndex committed = dependencies.Node.Committed;
        LogIndex applied = dependencies.Node.Applied;
        return (committed < index ? committed : index, applied < index ? applied : index);
    }
}
