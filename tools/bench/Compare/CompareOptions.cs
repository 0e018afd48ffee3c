using Etcd.Bench.Load;

namespace Etcd.Bench.Compare;

/// <summary>The members of a cluster that clients call.</summary>
internal enum LoadTarget
{
    /// <summary>All members, each connection to the next one; the first connection is to the leader.</summary>
    All,

    /// <summary>The leader only.</summary>
    Leader,
}

internal sealed record CompareOptions
{
    public required IReadOnlyList<Cell> Cells { get; init; }

    /// <summary>The load, except for its ports, workload, clients and rate.</summary>
    public required LoadOptions Load { get; init; }

    public required int Passes { get; init; }

    /// <summary>How often a pass measures each cell, as a multiple of <see cref="Cell.Rounds"/>.</summary>
    public int Rounds { get; init; } = 1;

    public required TimeSpan WarmUp { get; init; }

    /// <summary>The number of members per side.</summary>
    public int Members { get; init; } = 1;

    public LoadTarget Target { get; init; }

    public bool RunEtcd { get; init; } = true;

    public bool RunOurs { get; init; } = true;

    /// <summary>The executable to use as our server; null to build Etcd.Server.</summary>
    public string? ServerPath { get; init; }

    /// <summary>Another version of our server, which takes the place of etcd; null for none.</summary>
    public string? BaselinePath { get; init; }

    /// <summary>
    /// Whether a side runs only in its own turns. Two versions differ by little: what one spends while idle would show as a loss of the other.
    /// </summary>
    public bool PausesWaitingSide => BaselinePath is not null;

    /// <summary>Whether the command <c>light</c> follows.</summary>
    public bool WithLightLoads { get; init; }

    public required string WorkFolder { get; init; }

    public string? JsonPath { get; init; }

    public string? MarkdownPath { get; init; }

    /// <summary>The command line, for the report.</summary>
    public required string Command { get; init; }
}
