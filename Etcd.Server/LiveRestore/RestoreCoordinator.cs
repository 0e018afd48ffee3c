using System.Buffers.Binary;
using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.Io;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Snapshots.Prepared;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.LiveRestore;

/// <summary>
/// Coordinates restores into the running cluster. The member that a client calls receives the snapshot, and passes it on to the
/// others. The later commands go through the log, so the client may send them to any member. Any thread.
/// </summary>
internal sealed class RestoreCoordinator(
    MemberNode node,
    MemberId self,
    ClusterState cluster,
    IPeerConnections peers,
    StateMachine machine,
    MvccStore store,
    LeaseManager leases,
    PreparedStates states,
    SpaceQuota quota,
    RefusalRecorder refusalRecorder,
    TimeProvider clock,
    ILogger log,
    CancellationToken stopping) : ILiveRestores
{
    /// <summary>How long a prepared snapshot waits to be used. It takes disk space and memory on all members.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(30);

    private static readonly TimeSpan RetryPause = TimeSpan.FromMinutes(1);

    // Time for members to connect, and to announce their attributes again after an upgrade.
    private static readonly TimeSpan MembersTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MembersPoll = TimeSpan.FromMilliseconds(50);

    // How often to check whether a member that has not responded yet is still connected.
    private static readonly TimeSpan ConnectionPoll = TimeSpan.FromSeconds(1);

    private const ConfigureAwaitOptions Quietly = ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    private const string Method = "/restorepb.Restore/Prepare";

    private int _isPreparing;

    private StateSize Present => StateSize.Of(store, leases);

    /// <summary>Loads the state that was prepared before the member last stopped.</summary>
    public void Start()
    {
        foreach (PreparedStateName name in states.Names)
        {
            states.LoadAsync(name.Id).MayFailLate();
            _ = EndInTimeAsync(name.Id, Lifetime);
        }
    }

    /// <inheritdoc/>
    public async Task<PreparedSnapshot> PrepareAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> snapshot, long bytes, CancellationToken cancellation)
    {
        if (Interlocked.Exchange(ref _isPreparing, 1) != 0)
            throw new RestoreException(RestoreRefusal.NotNow, "this member is preparing another snapshot");

        try
        {
            await RequireMembersSoonAsync(cancellation);
            using IncomingState incoming = await ReceiveAsync(snapshot, bytes, cancellation);
            await RequireMembersSoonAsync(cancellation);
            LogIndex id = await BeginAsync(cancellation);
            return await DistributeAsync(id, incoming, cancellation);
        }
        finally
        {
            Volatile.Write(ref _isPreparing, 0);
        }
    }

    /// <inheritdoc/>
    public Task<SwitchedState> SwitchAsync(ulong id, CancellationToken cancellation) => SwitchAsync(RaftCommandKind.SwitchState, id, cancellation);

    /// <inheritdoc/>
    public Task<SwitchedState> SwitchKeepingLeasesAsync(ulong id, CancellationToken cancellation) =>
        SwitchAsync(RaftCommandKind.SwitchKeepingLeases, id, cancellation);

    /// <inheritdoc/>
    public async Task DiscardAsync(ulong id, CancellationToken cancellation)
    {
        await node.LinearizeAsync(cancellation);
        if (id == 0 || machine.PreparedState.Value != id || (await WithdrawAsync(new LogIndex(id)).WaitAsync(cancellation)).Body.IsEmpty)
            throw NotFound(id);
    }

    /// <summary>Receives a prepared state from another member. Completes when it is durable and loaded.</summary>
    /// <param name="name">Identifies the state.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="content">The snapshot.</param>
    /// <param name="cancellation">Cancels the transfer.</param>
    /// <exception cref="RestoreException">This member cannot accept the state.</exception>
    public async Task HoldAsync(PreparedStateName name, long bytes, IAsyncEnumerable<ReadOnlyMemory<byte>> content, CancellationToken cancellation)
    {
        using IncomingState incoming = await ReceiveAsync(content, bytes, cancellation);
        if (incoming.Sha256 != name.Sha256)
            throw new RestoreException(RestoreRefusal.Damaged, "the received snapshot is not the announced one");

        // Only after applying that entry does this member know whether the state is still wanted.
        await node.WhenApplied(name.Id).WaitAsync(cancellation);
        // Its sender may already know that this member has it.
        if (!states.IsFirst(name.Id))
            await SyncAsync(incoming);

        try
        {
            states.Add(incoming, name.Id);
        }
        catch (Exception e)
        {
            throw Refusal(e) ?? e;
        }

        using var failed = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await AllAsync([SyncAsync(incoming), LoadAsync(name.Id, failed.Token)], failed);
        cancellation.ThrowIfCancellationRequested();
    }

    private static RestoreException NotFound(ulong id) =>
        new(RestoreRefusal.NotFound, $"there is no prepared snapshot {id}: it was used, discarded or replaced, or the members have changed since");

    private static long NumberIn(ApplyOutcome outcome) => BinaryPrimitives.ReadInt64LittleEndian(outcome.Body.Span);

    private static string NameOf(Member member) => member.IsStarted ? member.Name : member.Id.ToString();

    private async Task<SwitchedState> SwitchAsync(RaftCommandKind kind, ulong id, CancellationToken cancellation)
    {
        await node.LinearizeAsync(cancellation);
        if (id == 0 || machine.PreparedState.Value != id || states.Find(new LogIndex(id)) is not { } name)
            throw NotFound(id);

        RequireSupportByAll();
        if (kind == RaftCommandKind.SwitchKeepingLeases)
            RequireMemoryForKeptLeases();

        ApplyOutcome outcome = await ProposeAsync(kind, RestoreCommands.Switch(name)).WaitAsync(cancellation);
        return outcome.Body.IsEmpty ? throw NotFound(id) : new SwitchedState(outcome.Revision, NumberIn(outcome), outcome.Body[sizeof(long)..]);
    }

    /// <summary>Refuses unless all members support the restore commands. A member that does not would stop when it applies one.</summary>
    private void RequireSupportByAll()
    {
        if (cluster.Current.Members.FirstOrDefault(static m => !m.HasExtensions) is not { } member)
            return;

        throw member.ClientUrls.Count > 0
            ? new RestoreException(RestoreRefusal.NotSupported, $"member {NameOf(member)} runs etcd, which cannot restore into the running cluster")
            : new RestoreException(RestoreRefusal.NotNow, $"member {NameOf(member)} has not started yet");
    }

    /// <summary>
    /// Retries the check briefly before refusing: this member learns with a delay that a peer has started, was upgraded or has left.
    /// </summary>
    private async Task RequireMembersSoonAsync(CancellationToken cancellation)
    {
        long began = clock.GetTimestamp();
        while (true)
        {
            try
            {
                RequireMembers();
                return;
            }
            catch (RestoreException) when (clock.GetElapsedTime(began) < MembersTimeout)
            {
                await Task.Delay(MembersPoll, clock, cancellation);
            }
        }
    }

    private void RequireMembers()
    {
        RequireSupportByAll();
        if (node.IsCorrupt || store.IsCorrupt)
            throw new RestoreException(RestoreRefusal.NotNow, "this member's store is corrupt and must be repaired first");

        if (Others().FirstOrDefault(m => peers.ActiveFor(m.Id) is null) is { } away)
            throw new RestoreException(RestoreRefusal.NotNow, $"member {NameOf(away)} cannot be reached, and all members must have the snapshot");
    }

    private IEnumerable<Member> Others() => cluster.Current.Members.Where(m => m.Id != self);

    private async Task<IncomingState> ReceiveAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> content, long bytes, CancellationToken cancellation)
    {
        IncomingState? incoming = null;
        try
        {
            incoming = states.Files.Begin(bytes);
            await foreach (ReadOnlyMemory<byte> piece in content.WithCancellation(cancellation))
                incoming.Write(piece.Span);

            IncomingState received = incoming;
            await states.RunAsync(() =>
            {
                received.Complete();
                return true;
            });
            return incoming;
        }
        catch (Exception e)
        {
            incoming?.Dispose();
            throw Refusal(e) ?? e;
        }
    }

    /// <summary>Makes a received state durable, while it is being loaded. Only then may this member report that it has the state.</summary>
    private async Task SyncAsync(IncomingState incoming)
    {
        try
        {
            await states.RunAsync(() =>
            {
                incoming.Sync();
                return true;
            });
        }
        catch (Exception e)
        {
            throw Refusal(e) ?? e;
        }
    }

    /// <summary>Begins a preparation, which ends the previous one, and returns its id.</summary>
    private async Task<LogIndex> BeginAsync(CancellationToken cancellation) =>
        new((ulong)NumberIn(await ProposeAsync(RaftCommandKind.PrepareState, []).WaitAsync(cancellation)));

    private async Task<PreparedSnapshot> DistributeAsync(LogIndex id, IncomingState incoming, CancellationToken cancellation)
    {
        using var failed = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            PreparedStateName name = states.Add(incoming, id);
            Task<PreparedState> own = LoadAsync(id, failed.Token);
            await AllAsync([SyncAsync(incoming), own, .. Others().Select(member => SendAsync(member, name, incoming.Length, failed.Token))], failed);
            PreparedState state = await own;
            cancellation.ThrowIfCancellationRequested();
            if (machine.PreparedState != id)
                throw Superseded();

            LiveRestoreLogMessages.Prepared(log, id.Value, name.Sha256, state.Revision, state.Keys, incoming.Length);
            return new PreparedSnapshot(id.Value, state.Revision, state.Keys);
        }
        catch (Exception e)
        {
            // The client may be gone, but all members must delete what they have.
            await ((Task)WithdrawAsync(id)).ConfigureAwait(Quietly);
            if (machine.PreparedState == id)
                _ = EndInTimeAsync(id, RetryPause);

            LiveRestoreLogMessages.Failed(log, id.Value, e.Message);
            throw Refusal(e) ?? e;
        }
    }

    /// <summary>Waits for all tasks, and cancels the others when one fails.</summary>
    private static async Task AllAsync(List<Task> tasks, CancellationTokenSource failed)
    {
        while (tasks.Count > 0)
        {
            Task ended = await Task.WhenAny(tasks);
            tasks.Remove(ended);
            if (!ended.IsFaulted)
                continue;

            failed.CancelInline();
            await Task.WhenAll(tasks).ConfigureAwait(Quietly);
            await ended;
        }
    }

    private static RestoreException Superseded() =>
        new(RestoreRefusal.NotNow, "another snapshot is now being prepared, or the members have changed");

    private async Task<PreparedState> LoadAsync(LogIndex id, CancellationToken cancellation)
    {
        // The apply thread changes the prepared id before it deletes a state, and this state is stored by now. So it cannot outlive its
        // withdrawal.
        if (machine.PreparedState != id)
        {
            states.Withdraw(id);
            throw Superseded();
        }

        _ = EndInTimeAsync(id, Lifetime);
        try
        {
            PreparedState state = await states.LoadAsync(id).WaitAsync(cancellation);
            if (quota.IsLimited && state.Bytes >= quota.Bytes)
            {
                refusalRecorder.Refuse(Admission.Refusal.Quota, Method);
                throw new RestoreException(
                    RestoreRefusal.NoSpace, $"the snapshot's keys take {state.Bytes} bytes, and the quota is {quota.Bytes} (--quota-backend-bytes)");
            }

            var size = StateSize.Of(state);
            RequireMemory(size, peakBytes: size.UsedBytes + Present.HeldBytes);
            return state;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw Superseded();
        }
        catch (Exception e)
        {
            throw Refusal(e) ?? e;
        }
    }

    /// <summary>
    /// Checks the memory in advance, because a committed switch cannot be refused and would stop all members. The state must also leave
    /// memory for writes and for deleting its keys.
    /// </summary>
    /// <param name="result">The state after the switch.</param>
    /// <param name="peakBytes">The memory of both states during the switch.</param>
    private void RequireMemory(StateSize result, long peakBytes)
    {
        MemoryBudget budget = store.Budget;
        if (result.CountedBytes(budget) >= budget.StateBytes || peakBytes > budget.StatePeakBytes)
            throw budget.StateTooLarge(result.UsedBytes);
    }

    /// <summary>The present leased keys are copied into the snapshot's index. Each takes about as much there as in its lease.</summary>
    private void RequireMemoryForKeptLeases()
    {
        if (states.Loaded is not { } state)
            return;

        var size = StateSize.Of(state);
        long attached = leases.AttachedBytes;
        try
        {
            RequireMemory(
                size with { UsedBytes = size.UsedBytes + Math.Max(0, 2 * (attached - state.AttachedBytes)) },
                size.UsedBytes + Present.HeldBytes + attached);
        }
        catch (InsufficientMemoryException e)
        {
            throw Refusal(e)!;
        }
    }

    private async Task SendAsync(Member member, PreparedStateName name, long bytes, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        bool isAway = false;
        try
        {
            Task sending = peers.Calls.HoldStateAsync(member.PeerUrls, name, bytes, () => states.Files.Open(name), limit.Token);
            // The member loads the snapshot before it responds. That may take long, so wait as long as it stays connected.
            while (!sending.IsCompleted && !limit.IsCancellationRequested)
            {
                await sending.WaitAtMostAsync(ConnectionPoll, clock, limit.Token);
                if (sending.IsCompleted || peers.ActiveFor(member.Id) is not null)
                    continue;

                isAway = true;
                limit.CancelInline();
            }

            await sending;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            throw new RestoreException(
                RestoreRefusal.NotNow,
                $"member {NameOf(member)} did not take the snapshot: {(isAway ? "it cannot be reached any more" : e.Message)}", e);
        }
        catch (RestoreException e)
        {
            throw new RestoreException(e.Why, $"member {NameOf(member)}: {e.Message}", e);
        }
    }

    /// <summary>Withdraws a prepared state that is not used in time. Each member that has it tries, and the first one succeeds.</summary>
    private async Task EndInTimeAsync(LogIndex id, TimeSpan after)
    {
        try
        {
            await Task.Delay(after, clock, stopping);
            while (machine.PreparedState == id)
            {
                await ((Task)WithdrawAsync(id)).ConfigureAwait(Quietly);
                if (machine.PreparedState == id)
                    await Task.Delay(RetryPause, clock, stopping);
            }
        }
        catch (OperationCanceledException)
        {
            // The member is stopping. The timeout starts again at its next start.
        }
    }

    private Task<ApplyOutcome> WithdrawAsync(LogIndex id) => machine.PreparedState == id
        ? ProposeAsync(RaftCommandKind.WithdrawState, RestoreCommands.Withdraw(id))
        : Task.FromResult(new ApplyOutcome(store.CurrentRevision));

    private Task<ApplyOutcome> ProposeAsync(RaftCommandKind kind, byte[] payload) =>
        node.ProposeAsync(RaftCommand.Create(kind, payload));

    /// <summary>Converts a failure to a refusal; null if it already is a refusal, an etcd error or the call's cancellation.</summary>
    private RestoreException? Refusal(Exception failure)
    {
        switch (failure)
        {
            case RestoreException or EtcdErrorException or OperationCanceledException:
                return null;
            case InsufficientMemoryException e:
                refusalRecorder.Refuse(Admission.Refusal.State, Method);
                return new RestoreException(RestoreRefusal.NoSpace, $"no memory for the snapshot beside the current keys: {e.Message}", e);
            case FileSystemException { Error: FileSystemError.NoSpace } e:
                return new RestoreException(RestoreRefusal.NoSpace, e.Message, e);
            case FileSystemException { Error: FileSystemError.Device } e:
                // The state of the disk is unknown now.
                node.Fail(e);
                return new RestoreException(RestoreRefusal.NotNow, e.Message, e);
            case IOException e:
                return new RestoreException(RestoreRefusal.NotNow, e.Message, e);
            default:
                // A corrupt snapshot can break the reader in many ways.
                return new RestoreException(RestoreRefusal.Damaged, failure.Message, failure);
        }
    }
}
