using System.Runtime.InteropServices;

namespace Etcd.Server.Admission;

/// <summary>
/// Tracks the recent write cost of each user across all members, from the applied entries. All writes share one log, so a flood through
/// this member also delays users of other members. Entries contain no client addresses, so this needs authentication. Thread-safe.
/// </summary>
internal sealed class ClusterWriters
{
    // Costs decay by this fraction at each tick, so that bursts of equally heavy users even out.
    private const int FadeDivisor = 8;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (long Cost, bool HasWritten)> _users = new(StringComparer.Ordinal);

    public void Note(string user, int bytes)
    {
        lock (_gate)
        {
            ref (long Cost, bool HasWritten) writer = ref CollectionsMarshal.GetValueRefOrAddDefault(_users, user, out _);
            writer = (writer.Cost + FairShareLimiter.CallCost + bytes, true);
        }
    }

    /// <summary>Compares the recent costs of users, and decays them.</summary>
    /// <param name="local">The users who are active on this member.</param>
    /// <returns>The cost of the heaviest local user, and that of the lightest remote user who has written since the last tick, if
    /// any.</returns>
    public (long Local, long? Remote) Tick(HashSet<string> local)
    {
        (long heaviest, long? lightest) = (0, null);
        lock (_gate)
        {
            foreach ((string user, (long cost, bool hasWritten)) in _users)
            {
                if (local.Contains(user))
                    heaviest = Math.Max(heaviest, cost);
                else if (hasWritten)
                    lightest = Math.Min(lightest ?? cost, cost);

                if (cost < FadeDivisor)
                    _users.Remove(user);
                else
                    CollectionsMarshal.GetValueRefOrNullRef(_users, user) = (cost - (cost / FadeDivisor), false);
            }
        }

        return (heaviest, lightest);
    }
}
