using System.Diagnostics;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Requests;

/// <summary>The stages of a write. Each stage begins when the previous one ends.</summary>
internal enum WriteStage
{
    /// <summary>The request waits for a leader, for the write before it, or, on a follower, for the leader.</summary>
    Waiting,

    /// <summary>Its entry is put into this member's log.</summary>
    Log,

    /// <summary>The disk makes it durable.</summary>
    Sync,

    /// <summary>The entry waits until a majority has it.</summary>
    Majority,

    /// <summary>The entry is applied and made visible.</summary>
    Apply,

    /// <summary>The response can be sent.</summary>
    Done,
}

/// <summary>A request whose client call is being traced. Each stage becomes a child span of the call's span.</summary>
internal sealed class TracedProposal : Proposal
{
    private static readonly ActivitySource Source = new("Etcd.Server");
    private static readonly string[] Names = ["waiting", "log", "sync", "majority", "apply"];

    private readonly ActivityContext _call;
    private readonly WriteTraces _traces;
    private readonly DateTimeOffset _began;
    private readonly long[] _begins = new long[(int)WriteStage.Done + 1];

    private TracedProposal(ulong id, ReadOnlyMemory<byte> data, long began, long deadline, ActivityContext call, WriteTraces traces)
        : base(id, EntryType.Normal, data, began, deadline)
    {
        _call = call;
        _traces = traces;
        _began = traces.Clock.GetUtcNow();
        traces.Begin();
    }

    /// <summary>Creates a proposal, which is traced only if there is a listener and the call is sampled.</summary>
    public static Proposal Create(RaftCommand command, long began, long deadline, Term onlyIn, LogIndex? seen, WriteTraces traces) =>
        Source.HasListeners() && Activity.Current is { IsAllDataRequested: true } call
            ? new TracedProposal(command.Id, command.Data, began, deadline, call.Context, traces) { Command = command, OnlyIn = onlyIn, Seen = seen }
            : new Proposal(command.Id, EntryType.Normal, command.Data, began, deadline) { Command = command, OnlyIn = onlyIn, Seen = seen };

    /// <summary>Notes that a stage begins. Any thread; the first call counts, because a new leader may write the entry again.</summary>
    public void Enter(WriteStage stage, long now) => Interlocked.CompareExchange(ref _begins[(int)stage], now, 0);

    /// <inheritdoc/>
    public override void Complete()
    {
        _traces.End();
        long from = Began;
        for (int i = 0; i < Names.Length; i++)
        {
            // A request that failed has no further stages: it spent the rest of its time in this one.
            long next = _begins[i + 1];
            bool isLast = next == 0;
            // Many requests share a write, and it may have begun before this one.
            long to = Math.Max(from, isLast ? _traces.Clock.GetTimestamp() : next);
            Record(Names[i], from, to);
            if (isLast)
                break;

            from = to;
        }

        base.Complete();
    }

    private void Record(string name, long from, long to)
    {
        using Activity? span = Source.StartActivity(name, ActivityKind.Internal, _call, startTime: At(from));
        span?.SetEndTime(At(to).UtcDateTime);
    }

    private DateTimeOffset At(long timestamp) => _began + _traces.Clock.GetElapsedTime(Began, timestamp);
}
