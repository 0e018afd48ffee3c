using System.Buffers.Binary;
using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Commands;
using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.Prepared;
using Etcd.Server.Snapshots.State;

namespace Etcd.Server.LiveRestore;

/// <summary>
/// Restores into the running cluster. The member that a client asks receives the snapshot, and passes it on to the others. Whichever member is asked
/// later, the commands go through the log. Any thread.
/// </summary>
internal sealed class Restores(RestoreParts parts) : IRestores
{
    /// <summary>How long a prepared snapshot waits to be used. It takes disk space and memory on all members.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(30);

    private static readonly TimeSpan RetryPause = TimeSpan.FromMinutes(1);

    // Time for members to connect, and to announce their attributes again after an upgrade.
    private static readonly TimeSpan MembersPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MembersPoll = TimeSpan.FromMilliseconds(50);

    // How often to look whether a member that has not answered yet is still connected.
    private static readonly TimeSpan ConnectionPoll = TimeSpan.FromSeconds(1);

    private const ConfigureAwaitOptions Quietly = ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    private const string Method = "/restorepb.Restore/Prepare";

    private int _isPreparing;

    private StateSize Present => StateSize.Of(parts.Store, parts.Leases);

    /// <summary>Loads the state that was prepared when the member ended.</summary>
    public void Start()
    {
        foreach (PreparedName name in parts.States.Names)
        {
            parts.States.LoadAsync(name.Id).MayFailLate();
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
            await RequireSoonAsync(RequireMembers, cancellation);
            using IncomingState incoming = await ReceiveAsync(snapshot, bytes, cancellation);
            await RequireSoonAsync(RequireMembers, cancellation);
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
        await parts.Node.LinearizeAsync(cancellation);
        if (id == 0 || parts.Machine.PreparedState.Value != id || (await WithdrawAsync(new LogIndex(id)).WaitAsync(cancellation)).Body.IsEmpty)
            throw NotFound(id);
    }

    /// <summary>Takes a state that another member prepares. Completes when it is durable and loaded.</summary>
    /// <param name="name">The state.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="content">The snapshot.</param>
    /// <param name="cancellation">Cancels it.</param>
    /// <exception cref="RestoreException">This member cannot take it.</exception>
    public async Task HoldAsync(PreparedName name, long bytes, IAsyncEnumerable<ReadOnlyMemory<byte>> content, CancellationToken cancellation)
    {
        using IncomingState incoming = await ReceiveAsync(content, bytes, cancellation);
        if (incoming.Sha256 != name.Sha256)
            throw new RestoreException(RestoreRefusal.Damaged, "the received snapshot is not the announced one");

        // Only then this member knows whether the state is still wanted.
        await parts.Node.WhenApplied(name.Id).WaitAsync(cancellation);
        // Its sender may already know that this member has it.
        if (!parts.States.IsFirst(name.Id))
            await SyncAsync(incoming);

        try
        {
            parts.States.Add(incoming, name.Id);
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
        await parts.Node.LinearizeAsync(cancellation);
        if (id == 0 || parts.Machine.PreparedState.Value != id || parts.States.Find(new LogIndex(id)) is not { } name)
            throw NotFound(id);

        RequireKnown();
        if (kind == RaftCommandKind.SwitchKeepingLeases)
        {
            await RequireSoonAsync(RequireKeepingLeases, cancellation);
            RequireMemoryForKeptLeases();
        }

        ApplyOutcome outcome = await ProposeAsync(kind, RestoreCommands.Switch(name)).WaitAsync(cancellation);
        return outcome.Body.IsEmpty ? throw NotFound(id) : new SwitchedState(outcome.Revision, NumberIn(outcome), outcome.Body[sizeof(long)..]);
    }

    private void RequireKeepingLeases()
    {
        if (parts.Cluster.Current.Members.FirstOrDefault(static m => !m.SwitchesKeepingLeases) is { } member)
        {
            throw new RestoreException(
                RestoreRefusal.NotSupported, $"member {NameOf(member)} runs an older version, which cannot keep leases during a restore");
        }
    }

    /// <summary>A member that does not know the commands would stop at them.</summary>
    private void RequireKnown()
    {
        if (parts.Cluster.Current.Members.FirstOrDefault(static m => !m.SwitchesState) is not { } member)
            return;

        throw member.ClientUrls.Count > 0
            ? new RestoreException(
                RestoreRefusal.NotSupported, $"member {NameOf(member)} runs etcd or an older version, which cannot restore into the running cluster")
            : new RestoreException(RestoreRefusal.NotNow, $"member {NameOf(member)} has not started yet");
    }

    /// <summary>Waits a little before it refuses: this member learns only a moment later that another has started, was upgraded or has left.</summary>
    private async Task RequireSoonAsync(Action require, CancellationToken cancellation)
    {
        long began = parts.Clock.GetTimestamp();
        while (true)
        {
            try
            {
                require();
                return;
            }
            catch (RestoreException) when (parts.Clock.GetElapsedTime(began) < MembersPatience)
            {
                await Task.Delay(MembersPoll, parts.Clock, cancellation);
            }
        }
    }

    private void RequireMembers()
    {
        RequireKnown();
        if (parts.Node.IsDamaged || parts.Store.IsDamaged)
            throw new RestoreException(RestoreRefusal.NotNow, "this member's store is corrupt and must be repaired first");

        if (Others().FirstOrDefault(m => parts.Peers.ActiveFor(m.Id) is null) is { } away)
            throw new RestoreException(RestoreRefusal.NotNow, $"member {NameOf(away)} cannot be reached, and all members must have the snapshot");
    }

    private IEnumerable<Member> Others() => parts.Cluster.Current.Members.Where(m => m.Id != parts.Self);

    private async Task<IncomingState> ReceiveAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> content, long bytes, CancellationToken cancellation)
    {
        IncomingState? incoming = null;
        try
        {
            incoming = parts.States.Files.Begin(bytes);
            await foreach (ReadOnlyMemory<byte> piece in content.WithCancellation(cancellation))
                incoming.Write(piece.Span);

            IncomingState received = incoming;
            await parts.States.RunAsync(() =>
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

    /// <summary>Makes a received state durable, while it is loaded. Only then may anybody be told that this member has it.</summary>
    private async Task SyncAsync(IncomingState incoming)
    {
        try
        {
            await parts.States.RunAsync(() =>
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

    /// <summary>Names the preparation, which ends the one before it.</summary>
    private async Task<LogIndex> BeginAsync(CancellationToken cancellation) =>
        new((ulong)NumberIn(await ProposeAsync(RaftCommandKind.PrepareState, []).WaitAsync(cancellation)));

    private async Task<PreparedSnapshot> DistributeAsync(LogIndex id, IncomingState incoming, CancellationToken cancellation)
    {
        using var failed = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            PreparedName name = parts.States.Add(incoming, id);
            Task<PreparedState> own = LoadAsync(id, failed.Token);
            await AllAsync([SyncAsync(incoming), own, .. Others().Select(member => SendAsync(member, name, incoming.Length, failed.Token))], failed);
            PreparedState state = await own;
            cancellation.ThrowIfCancellationRequested();
            if (parts.Machine.PreparedState != id)
                throw Superseded();

            RestoreLog.Prepared(parts.Log, id.Value, name.Sha256, state.Revision, state.Keys, incoming.Length);
            return new PreparedSnapshot(id.Value, state.Revision, state.Keys);
        }
        catch (Exception e)
        {
            // The client may be gone, but all members must delete what they have.
            await ((Task)WithdrawAsync(id)).ConfigureAwait(Quietly);
            if (parts.Machine.PreparedState == id)
                _ = EndInTimeAsync(id, RetryPause);

            RestoreLog.Failed(parts.Log, id.Value, e.Message);
            throw Refusal(e) ?? e;
        }
    }

    /// <summary>Waits for all tasks, and ends the others when one fails.</summary>
    private static async Task AllAsync(List<Task> tasks, CancellationTokenSource failed)
    {
        while (tasks.Count > 0)
        {
            Task ended = await Task.WhenAny(tasks);
            tasks.Remove(ended);
            if (!ended.IsFaulted)
                continue;

            Cancel(failed);
            await Task.WhenAll(tasks).ConfigureAwait(Quietly);
            await ended;
        }
    }

    // On this thread: the callbacks are short, and a simulated member has no other.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private static RestoreException Superseded() =>
        new(RestoreRefusal.NotNow, "another snapshot is now being prepared, or the members have changed");

    private async Task<PreparedState> LoadAsync(LogIndex id, CancellationToken cancellation)
    {
        // The apply thread changes the number before it deletes a state, and this one is there by now. So it does not outlive its withdrawal.
        if (parts.Machine.PreparedState != id)
        {
            parts.States.Withdraw(id);
            throw Superseded();
        }

        _ = EndInTimeAsync(id, Lifetime);
        try
        {
            PreparedState state = await parts.States.LoadAsync(id).WaitAsync(cancellation);
            if (parts.Quota.IsLimited && state.Bytes >= parts.Quota.Bytes)
            {
                parts.Refusals.Refuse(Admission.Refusal.Quota, Method);
                throw new RestoreException(
                    RestoreRefusal.NoSpace, $"the snapshot's keys take {state.Bytes} bytes, and the quota is {parts.Quota.Bytes} (--quota-backend-bytes)");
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

    /// <summary>A switch cannot be refused, and all members would stop at it. The state must also leave room for writes and for deleting it.</summary>
    /// <param name="result">The state after the switch.</param>
    /// <param name="peakBytes">The memory of both states during the switch.</param>
    private void RequireMemory(StateSize result, long peakBytes)
    {
        MemoryBudget budget = parts.Store.Budget;
        if (result.CountedBytes(budget) >= budget.StateBytes || peakBytes > budget.StatePeakBytes)
            throw budget.StateTooLarge(result.UsedBytes);
    }

    /// <summary>The present leased keys are copied into the snapshot's index. Each takes about as much there as in its lease.</summary>
    private void RequireMemoryForKeptLeases()
    {
        if (parts.States.Loaded is not { } state)
            return;

        var size = StateSize.Of(state);
        long attached = parts.Leases.AttachedBytes;
        try
        {
            RequireMemory(
                size with { UsedBytes = size.UsedBytes + Math.Max(0, 2 * (attached - state.AttachedBytes)) }, size.UsedBytes + Present.HeldBytes + attached);
        }
        catch (InsufficientMemoryException e)
        {
            throw Refusal(e)!;
        }
    }

    private async Task SendAsync(Member member, PreparedName name, long bytes, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        bool isAway = false;
        try
        {
            Task sending = parts.Calls.HoldStateAsync(member.PeerUrls, name, bytes, () => parts.States.Files.Open(name), limit.Token);
            // The member loads the snapshot before it answers. That may take long, but not if it is gone.
            while (!sending.IsCompleted && !limit.IsCancellationRequested)
            {
                await sending.WaitAtMostAsync(ConnectionPoll, parts.Clock, limit.Token);
                if (sending.IsCompleted || parts.Peers.ActiveFor(member.Id) is not null)
                    continue;

                isAway = true;
                Cancel(limit);
            }

            await sending;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            throw new RestoreException(
                RestoreRefusal.NotNow, $"member {NameOf(member)} did not take the snapshot: {(isAway ? "it cannot be reached any more" : e.Message)}", e);
        }
        catch (RestoreException e)
        {
            throw new RestoreException(e.Why, $"member {NameOf(member)}: {e.Message}", e);
        }
    }

    /// <summary>Gives up a prepared state that nobody uses. Each member that has it does so, and the first one succeeds.</summary>
    private async Task EndInTimeAsync(LogIndex id, TimeSpan after)
    {
        try
        {
            await Task.Delay(after, parts.Clock, parts.Stopping);
            while (parts.Machine.PreparedState == id)
            {
                await ((Task)WithdrawAsync(id)).ConfigureAwait(Quietly);
                if (parts.Machine.PreparedState == id)
                    await Task.Delay(RetryPause, parts.Clock, parts.Stopping);
            }
        }
        catch (OperationCanceledException)
        {
            // The member stops. It begins to count again when it starts.
        }
    }

    private Task<ApplyOutcome> WithdrawAsync(LogIndex id) => parts.Machine.PreparedState == id
        ? ProposeAsync(RaftCommandKind.WithdrawState, RestoreCommands.Withdraw(id))
        : Task.FromResult(new ApplyOutcome(parts.Store.CurrentRevision));

    private Task<ApplyOutcome> ProposeAsync(RaftCommandKind kind, byte[] payload) =>
        parts.Node.ProposeAsync(RaftCommand.Create(kind, payload));

    /// <summary>The refusal that a failure means; null if it is one already, or an etcd error, or the end of the call.</summary>
    private RestoreException? Refusal(Exception failure)
    {
        switch (failure)
        {
            case RestoreException or EtcdErrorException or OperationCanceledException:
                return null;
            case InsufficientMemoryException e:
                parts.Refusals.Refuse(Admission.Refusal.State, Method);
                return new RestoreException(RestoreRefusal.NoSpace, $"no memory for the snapshot beside the current keys: {e.Message}", e);
            case FileSystemException { Error: FileSystemError.NoSpace } e:
                return new RestoreException(RestoreRefusal.NoSpace, e.Message, e);
            case FileSystemException { Error: FileSystemError.Device } e:
                // The state of the disk is unknown now.
                parts.Node.Fail(e);
                return new RestoreException(RestoreRefusal.NotNow, e.Message, e);
            case IOException e:
                return new RestoreException(RestoreRefusal.NotNow, e.Message, e);
            default:
                // A damaged snapshot can break the reader in many ways.
                return new RestoreException(RestoreRefusal.Damaged, failure.Message, failure);
        }
    }
}
