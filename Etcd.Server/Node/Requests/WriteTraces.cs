using Etcd.Protocol.Wire;
using Etcd.Server.Commands;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Requests;

/// <summary>
/// Reports the progress of entries to their traced requests. While no request is traced, this costs one read of a counter per
/// batch. Thread-safe.
/// </summary>
/// <param name="pending">The requests that wait.</param>
/// <param name="clock">The clock.</param>
internal sealed class WriteTraces(PendingRequests pending, TimeProvider clock)
{
    private int _open;

    public TimeProvider Clock { get; } = clock;

    /// <summary>Whether any request is being traced.</summary>
    public bool HasAny => Volatile.Read(ref _open) > 0;

    /// <summary>The current timestamp; zero while no request is traced.</summary>
    public long Now => HasAny ? Clock.GetTimestamp() : 0;

    public void Begin() => Interlocked.Increment(ref _open);

    public void End() => Interlocked.Decrement(ref _open);

    /// <summary>Moves the traced requests of these entries to a stage.</summary>
    /// <param name="entries">The entries.</param>
    /// <param name="stage">The stage.</param>
    /// <param name="at">The timestamp; zero stands for the present moment.</param>
    public void Enter(ReadOnlySpan<Entry> entries, WriteStage stage, long at = 0)
    {
        if (!HasAny)
            return;

        at = at == 0 ? Clock.GetTimestamp() : at;
        foreach (ref readonly Entry entry in entries)
        {
            if (entry.Type == EntryType.Normal && !entry.Data.IsEmpty)
                Find(entry)?.Enter(stage, at);
        }
    }

    /// <summary>Records that these requests are applied and visible.</summary>
    public void Finish(List<Proposal> proposals)
    {
        if (!HasAny)
            return;

        long now = Clock.GetTimestamp();
        foreach (Proposal proposal in proposals)
            (proposal as TracedProposal)?.Enter(WriteStage.Done, now);
    }

    private TracedProposal? Find(in Entry entry)
    {
        try
        {
            return pending.Find(CommandReader.Read(entry.Data).RequestId) as TracedProposal;
        }
        catch (ProtoFormatException)
        {
            // The step that applies the entry reports it.
            return null;
        }
    }
}
