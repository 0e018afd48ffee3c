using System.Runtime.InteropServices;

namespace Etcd.Server.Admission;

/// <summary>
/// Who writes through any member, as the applied entries show. All writes share one log, so a flood through this member delays users who never call
/// it. Entries name no addresses, so this needs authentication. Thread-safe.
/// </summary>
internal sealed class ClusterWriters
{
    // Costs fade by this fraction at each tick, so that bursts of equally heavy users even out.
    private const int FadeDivisor = 8;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (long Cost, bool HasWritten)> _users = new(StringComparer.Ordinal);

    public void Note(string user, int bytes)
    {
        lock (_gate)
        {
            ref (long Cost, bool HasWritten) writer = ref CollectionsMarshal.GetValueRefOrAddDefault(_users, user, out _);
            writer = (writer.Cost + Turns.CallCost + bytes, true);
        }
    }

    /// <summary>Compares the recent costs of users, and lets them fade.</summary>
    /// <param name="local">The users who are active on this member.</param>
    /// <returns>That of the heaviest local user, and that of the lightest other one who has written since the last tick, if any has.</returns>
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
