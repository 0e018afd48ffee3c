using Etcd.Bench.Load;

namespace Etcd.Bench.Profile;

/// <summary>What a server has spent in its <see cref="Compare.Turns"/>.</summary>
internal sealed class MeasuredTurns
{
    private readonly List<(double Microseconds, double Calls)> _turns = [];

    public int Count => _turns.Count;

    /// <summary>Microseconds per call, over all turns. A median would not do: that of one server may be a fast turn, and that of the next a slow one.</summary>
    public double PerCall => _turns.Sum(turn => turn.Microseconds) / Calls;

    private double Calls => _turns.Sum(turn => turn.Calls) is > 0 and var calls ? calls : throw new LoadFailedException("no call ended in any turn");

    /// <summary>Adds a turn. It has no calls if the server stalled.</summary>
    public void Add((double Microseconds, double Calls) turn) => _turns.Add(turn);
}
