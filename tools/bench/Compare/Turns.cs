namespace Etcd.Bench.Compare;

/// <summary>
/// Measures several servers in turns. A shared machine switches between fast and slow within seconds, so only many turns give all servers the same mix.
/// </summary>
internal sealed class Turns
{
    private readonly Random _random = new(1);

    /// <summary>Gives each server its turns. Their order changes, also between calls, so that none always meets the background work of the same neighbour.</summary>
    /// <param name="count">The turns of each server.</param>
    /// <param name="servers">Each takes the number of a turn and measures it.</param>
    public void Take(int count, IEnumerable<Action<int>> servers)
    {
        Action<int>[] order = [.. servers];
        for (int turn = 0; turn < count; turn++)
        {
            _random.Shuffle(order);
            foreach (Action<int> measure in order)
                measure(turn);
        }
    }
}
