using Etcd.Server.Peers;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>The parts of a member that exist before its first start.</summary>
internal sealed record FirstStartParts
{
    /// <summary>Asks the other members.</summary>
    public required IPeerCalls Calls { get; init; }

    /// <summary>Remembers first starts, of this member and of others.</summary>
    public required FirstStarts Starts { get; init; }

    /// <summary>Makes a text of letters and digits that no other start has.</summary>
    public required Func<string> NewStart { get; init; }

    /// <summary>Whether a member that has lost its data has itself replaced (--rejoin-after-data-loss).</summary>
    public required bool Rejoins { get; init; }

    public required TimeProvider Clock { get; init; }

    public required ILogger Log { get; init; }
}
