namespace Etcd.Simulation.Checkers;

/// <summary>The paths that runs must reach for the rules about repeated writes to mean anything.</summary>
internal enum FailoverPath
{
    /// <summary>A forwarded write was lost with its leader, and committed in a later term.</summary>
    Repeated,

    /// <summary>A client cancelled a write that was already forwarded.</summary>
    Cancelled,

    /// <summary>A member restarted with the extensions after running without them, or the reverse.</summary>
    ReleaseChanged,

    /// <summary>An attempt got the result of its own entry.</summary>
    Applied,

    /// <summary>An attempt got a stored result at once.</summary>
    Recalled,

    /// <summary>An attempt waited, and got the result of another one.</summary>
    Joined,

    /// <summary>An attempt got its result from a member that had no space left for the write.</summary>
    BeyondQuota,

    // The trailers of once.proto.
    Final,
    Lost,
    Stale,
    Unsupported,

    /// <summary>The leader refused an attempt that a follower had accepted.</summary>
    StaleAtLeader,

    /// <summary>A client fell back to etcdserverpb.KV.</summary>
    FellBack,

    /// <summary>A client gave up without knowing the outcome.</summary>
    Unknown,
}

/// <summary>How often each <see cref="FailoverPath"/> was taken. Immutable.</summary>
internal readonly record struct FailoverCounts
{
    private static readonly FailoverPath[] Paths = Enum.GetValues<FailoverPath>();
    private readonly long[]? _counts;

    private FailoverCounts(Func<FailoverPath, long> count) => _counts = [.. Paths.Select(count)];

    public static FailoverCounts operator +(FailoverCounts a, FailoverCounts b) => new(path => a.Of(path) + b.Of(path));

    public long Of(FailoverPath path) => _counts?[(int)path] ?? 0;

    public FailoverCounts With(FailoverPath taken) => this + new FailoverCounts(path => path == taken ? 1 : 0);

    public bool Equals(FailoverCounts other) => Paths.Select(Of).SequenceEqual(Paths.Select(other.Of));

    public override int GetHashCode() => Paths.Sum(Of).GetHashCode();

    public override string ToString() => string.Join(' ', Paths.Zip(Paths.Select(Of), static (path, count) => $"{path}={count}"));
}
