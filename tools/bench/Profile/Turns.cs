namespace Etcd.Bench.Profile;

/// <summary>
/// Measures several servers in short turns. A shared machine switches between fast and slow within seconds, so only many turns give all servers the
/// same mix.
/// </summary>
internal static class Turns
{
    /// <summary>The measured time of a turn. It holds a whole number of heartbeats, and begins and ends between two calls at 50 a second.</summary>
    public static readonly TimeSpan Length = TimeSpan.FromMilliseconds(300);

    /// <summary>The time under load before it.</summary>
    public static readonly TimeSpan Ramp = TimeSpan.FromMilliseconds(150);

    /// <summary>Gives each server its turns. Their order changes, so that none always follows the same neighbour.</summary>
    /// <param name="duration">The measured time of each server.</param>
    /// <param name="servers">Each takes the number of a turn and measures it.</param>
    public static void Take(TimeSpan duration, IEnumerable<Action<int>> servers)
    {
        Action<int>[] order = [.. servers];
        var random = new Random(1);
        for (int turn = 0; turn < duration / Length; turn++)
        {
            random.Shuffle(order);
            foreach (Action<int> measure in order)
                measure(turn);
        }
    }
}
