using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Detects whether this member's disk is much slower than the other members' disks. It samples one entry at a time, and
/// measures how long the entry takes to be committed and to be durable here. An entry is committed first only if a majority of
/// the others was faster, so equally slow disks never stand out. This needs no messages, and works with etcd members too. Only
/// for the thread inside <see cref="RaftOwner"/>.
/// </summary>
internal sealed class SlowDiskDetector(NodeDependencies dependencies)
{
    // An entry may wait for the sync in progress before its own, so equal disks differ by a factor of two.
    private const int OutpacedFactor = 4;

    // A decision needs this many samples. The next constant is its time window, in units of NodeOptions.StallTicks.
    private const int SamplesMin = 4;
    private const int WindowLength = 2;
    private const double SlowShare = 0.75;

    // A disk faster than this is never worth an election.
    private static readonly TimeSpan LatencyMin = TimeSpan.FromMilliseconds(20);

    private readonly IRaft _raft = dependencies.Raft;
    private readonly TimeProvider _clock = dependencies.Clock;

    // The last entry of the log, which becomes the sample when the current one is durable.
    private Sample _newest;
    private Sample _sample;
    private long _ticks;
    private int _samples;
    private int _outpaced;

    /// <summary>Whether the current entry has been waiting for this disk much longer than it took a majority to commit it.</summary>
    public bool IsOutpaced => _sample.CommitLatency is { } majority
        && _clock.GetElapsedTime(_sample.AppendedAt) is var own && own >= LatencyMin && own > OutpacedFactor * majority;

    /// <summary>Whether most entries of the last seconds were outpaced while this member led.</summary>
    public bool IsSlow { get; private set; }

    /// <summary>Call after each step of raft.</summary>
    public void Observe()
    {
        if (_raft.LastIndex != _newest.Index)
            _newest = new Sample(_raft.LastIndex, _clock.GetTimestamp(), null);

        NoteCommit(ref _newest);
        NoteCommit(ref _sample);
        if (IsBeingWritten(_sample))
            return;

        _samples += _sample.Index != default ? 1 : 0;
        _outpaced += IsOutpaced ? 1 : 0;
        _sample = IsBeingWritten(_newest) ? _newest : default;
    }

    /// <summary>Call once per heartbeat interval.</summary>
    public void Tick()
    {
        bool leads = _raft.Role == RaftRole.Leader;
        if (leads && (++_ticks < WindowLength * dependencies.Options.StallTicks || _samples < SamplesMin))
            return;

        IsSlow = leads && _outpaced >= SlowShare * _samples;
        (_ticks, _samples, _outpaced) = (0, 0, 0);
    }

    // A new leader may have truncated the log.
    private bool IsBeingWritten(in Sample sample) => sample.Index > _raft.DurableIndex && sample.Index <= _raft.LastIndex;

    private void NoteCommit(ref Sample sample)
    {
        if (sample.CommitLatency is null && sample.Index <= _raft.Committed && IsBeingWritten(sample))
            sample = sample with { CommitLatency = _clock.GetElapsedTime(sample.AppendedAt) };
    }

    private readonly record struct Sample(LogIndex Index, long AppendedAt, TimeSpan? CommitLatency);
}
