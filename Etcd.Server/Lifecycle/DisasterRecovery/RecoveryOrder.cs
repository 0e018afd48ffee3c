namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>Tells one member to become the only member of the recovered cluster. The others then join it as empty ones.</summary>
/// <param name="Member">Its new ID. All earlier IDs are removed.</param>
/// <param name="Cluster">The cluster's ID. It stays, so that an old member that returns learns of its removal instead of serving on.</param>
internal sealed record RecoveryOrder(ulong Member, ulong Cluster)
{
    /// <summary>
    /// The amount that a recovery adds to the revision and the log index. At 100,000 writes per second, the lost history would have
    /// to be almost three hours longer than the recovered one to reach the same numbers.
    /// </summary>
    public const long Margin = 1_000_000_000;

    /// <summary>The timeline to restore; null to take the member's own data.</summary>
    public string? Timeline { get; init; }

    /// <summary>The revision to restore from it; zero for its end.</summary>
    public long To { get; init; }

    /// <summary>The lineage of the member whose data is taken; null if it knows none.</summary>
    public string? Parent { get; init; }

    /// <summary>The tags (<see cref="Archive.Branches"/>) that record the histories which the operator was shown, and gave up.</summary>
    public IReadOnlyList<string>? Records { get; init; }

    /// <summary>Whether the archive was compared as a source.</summary>
    public bool UsesArchive { get; init; }

    /// <summary>The highest term that any survivor or the archive has.</summary>
    public ulong Term { get; init; }

    /// <summary>The highest log index that any survivor or the archive has.</summary>
    public ulong Index { get; init; }

    /// <summary>The highest revision that any survivor or the archive has.</summary>
    public long Revision { get; init; }

    /// <summary>The members whose data was compared.</summary>
    public IReadOnlyList<ulong>? Survivors { get; init; }

    /// <summary>
    /// The <see cref="MemberReport.DataName"/> of each survivor. A member with exactly that data sets it aside and rejoins; a
    /// member with any other data stays idle.
    /// </summary>
    public IReadOnlyList<string>? Accepted { get; init; }

    /// <summary>
    /// The committed terms of the source, or else of the newest survivor. Old members use them to recognize a recovery of their history.
    /// </summary>
    public string? Terms { get; init; }

    /// <summary>The IDs that any survivor knows, since the chosen state may not have them all.</summary>
    public IReadOnlyList<ulong>? Known { get; init; }

    /// <summary>Generates an ID that no earlier member has, even if a clock is wrong.</summary>
    public static ulong NewMember(LifecycleDependencies dependencies) => Membership.ClusterIds.ForMember([], dependencies.NewName()).Value;

    /// <summary>The source, for logs.</summary>
    public string DescribeSource() => Timeline is null ? "this member's data" : $"timeline {Timeline} of the archive";
}
