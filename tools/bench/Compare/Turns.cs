namespace Etcd.Bench.Compare;

/// <summary>
/// Measures several servers in turns. A shared machine switches between fast and slow within seconds, so only many turns give all servers the same mix.
/// </summary>
internal static class Turns
{
    /// <summary>The time under load before a short turn is measured. At 50 calls a second, it ends between two of them.</summary>
    public static readonly TimeSpan ShortRamp = TimeSpan.FromMilliseconds(150);

    /// <summary>Gives each server its turns, in changing order.</summary>
    /// <param name="count">The turns of each server.</param>
    /// <param name="servers">Each takes the number of a turn and measures it.</param>
    /// <param name="pass">Rotates the servers: in as many passes as there are servers, each gets each place.</param>
    public static void Take(int count, IReadOnlyList<Action<int>> servers, int pass = 0)
    {
        Action<int>[] order = [.. servers.Select((_, i) => servers[(i + pass) % servers.Count])];
        var random = new Random(1);
        for (int turn = 0; turn < count; turn++)
        {
            random.Shuffle(order);
            foreach (Action<int> measure in order)
                measure(turn);
        }
    }
}
