using Etcd.Bench.Store.Large;

namespace Etcd.Bench.Store;

/// <summary>Options for the command <c>store</c>.</summary>
internal sealed record StoreOptions
{
    /// <summary>The number of keys in the part at rest.</summary>
    public required int Keys { get; init; }

    /// <summary>The number of clients.</summary>
    public required int Clients { get; init; }

    /// <summary>Whether to measure the part at rest.</summary>
    public required bool AtRest { get; init; }

    /// <summary>Whether to measure the part under load.</summary>
    public required bool UnderLoad { get; init; }

    /// <summary>The large store to measure instead of the other parts; null for none.</summary>
    public LargeOptions? Large { get; init; }

    /// <summary>The number of revisions that the compaction under load drops.</summary>
    public required int Revisions { get; init; }

    /// <summary>The minimum duration of each phase under load.</summary>
    public required TimeSpan Phase { get; init; }

    /// <summary>How often to measure the part under load, with the same server.</summary>
    public required int Passes { get; init; }

    /// <summary>Whether to measure the real etcd.</summary>
    public required bool RunEtcd { get; init; }

    /// <summary>Whether to measure our server.</summary>
    public required bool RunOurs { get; init; }

    /// <summary>The executable to use as our server; null to build Etcd.Server.</summary>
    public string? ServerPath { get; init; }

    /// <summary>The folder for data and logs.</summary>
    public required string WorkFolder { get; init; }

    /// <summary>The file for the tables; null for none.</summary>
    public string? MarkdownPath { get; init; }

    /// <summary>The command line, for the report.</summary>
    public required string Command { get; init; }
}
