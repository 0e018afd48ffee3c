using Etcd.Bench.Compare;

namespace Etcd.Bench.AppHost;

/// <summary>A version of this repository, and its figures.</summary>
/// <param name="Name">Its commit or directory.</param>
/// <param name="Root">Its files.</param>
/// <param name="Scratch">A directory for this version's other files.</param>
/// <param name="IsFresh">Whether the bench cloned it.</param>
internal sealed record Checkout(string Name, string Root, string Scratch, bool IsFresh)
{
    public List<(string Row, double Value)> Figures { get; } = [];

    public static async Task<Checkout> OpenAsync(string version, string scratch, CancellationToken stop)
    {
        Directory.CreateDirectory(scratch);
        if (Directory.Exists(Path.Combine(version, "AppHost")))
            return new(version, Path.GetFullPath(version), scratch, IsFresh: false);

        version = await ProcessFamily.RunAsync(Repository.Root, ["git", "rev-parse", "--short=8", "--verify", $"{version}^{{commit}}"], stop);
        string root = Path.Combine(scratch, "clone");
        await ProcessFamily.RunAsync(scratch, ["git", "clone", "--quiet", Repository.Root, root], stop);
        await ProcessFamily.RunAsync(root, ["git", "checkout", "--quiet", version, "--"], stop);
        // Fill the package cache, so that no version pays for downloads.
        await ProcessFamily.RunAsync(root, ["dotnet", "restore", "AppHost"], stop);
        await ProcessFamily.RunAsync(root, ["git", "clean", "-qxdf"], stop);
        return new(version, root, scratch, IsFresh: true);
    }

    public void Record(string row, double value)
    {
        Figures.Add((row, value));
        Console.WriteLine(FormattableString.Invariant($"{Name}: {row}: {value:0.##}"));
    }
}
