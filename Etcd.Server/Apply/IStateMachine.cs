using Etcd.Server.Admission;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Apply;

/// <summary>
/// The replicated state as seen by the owner of the log: receives committed entries in order, each exactly once. Called by one
/// thread at a time. Uses no clock, randomness or culture, so that all members reach the same state.
/// </summary>
internal interface IStateMachine
{
    /// <summary>
    /// Returns the memory reservation of the client that waits at this member for a request ID; null if no client waits. Long
    /// responses are built only for a waiting client: other members, and this one when it replays its log, may have less memory
    /// than the member that received the request.
    /// </summary>
    Func<ulong, Reservation?> Awaiting
    {
        set { }
    }

    /// <summary>Applies one committed entry of type <see cref="EntryType.Normal"/>. Readers see it only after <see cref="Publish"/>.</summary>
    /// <param name="entry">The next entry.</param>
    /// <param name="requestId">The id of the request in the entry; zero if none.</param>
    /// <returns>The outcome for the request with that id; null if there can be none.</returns>
    ApplyOutcome? Apply(in Entry entry, out ulong requestId);

    /// <summary>Applies one committed membership change. Readers may see it immediately.</summary>
    /// <param name="entry">The next entry, of type <see cref="EntryType.ConfChange"/>.</param>
    /// <param name="requestId">The id of the request in the entry; zero if none.</param>
    /// <param name="change">The change for raft; without a member if it was refused.</param>
    /// <returns>The outcome for the request with that id.</returns>
    ApplyOutcome ApplyConfChange(in Entry entry, out ulong requestId, out ConfChange change);

    /// <summary>Makes all applied changes visible to readers and watchers, atomically.</summary>
    /// <param name="applied">The index of the last applied entry.</param>
    void Publish(LogIndex applied);

    /// <summary>
    /// Discards everything applied since the last <see cref="Publish"/>, because an entry hit corrupt data halfway: readers keep the
    /// published state, and nothing more is applied until the whole state is replaced.
    /// </summary>
    void Abandon();

    /// <summary>Whether <see cref="Maintain"/> has work to do.</summary>
    bool NeedsMaintenance { get; }

    /// <summary>Whether further entries should wait until <see cref="Maintain"/> has moved earlier ones from memory to the disk.</summary>
    bool IsBacklogged => false;

    /// <summary>
    /// Does one small step of background work (such as freeing compacted versions). Called between batches, never while applied
    /// entries are unpublished.
    /// </summary>
    /// <returns>
    /// When to call again: zero if there is more, a short time if it waits for readers,
    /// <see cref="Timeout.InfiniteTimeSpan"/> if there is nothing left.
    /// </returns>
    TimeSpan Maintain();
}
