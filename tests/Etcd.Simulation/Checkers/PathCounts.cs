namespace Etcd.Simulation.Checkers;

/// <summary>How often runs have taken each path. Immutable.</summary>
internal readonly record struct PathCounts<TPath>
    where TPath : struct, Enum
{
    private static readonly TPath[] Paths = Enum.GetValues<TPath>();
    private readonly long[]? _counts;

    private PathCounts(Func<TPath, long> count) => _counts = [.. Paths.Select(count)];

    public static PathCounts<TPath> operator +(PathCounts<TPath> a, PathCounts<TPath> b) => new(path => a.Of(path) + b.Of(path));

    public long Of(TPath path) => _counts?[Array.IndexOf(Paths, path)] ?? 0;

    public PathCounts<TPath> With(TPath taken) => this + new PathCounts<TPath>(path => path.Equals(taken) ? 1 : 0);

    public bool Equals(PathCounts<TPath> other) => Paths.Select(Of).SequenceEqual(Paths.Select(other.Of));

    public override int GetHashCode() => Paths.Sum(Of).GetHashCode();

    public override string ToString() => string.Join(' ', Paths.Zip(Paths.Select(Of), static (path, count) => $"{path}={count}"));
}
