namespace Aspire.Hosting.Start;

/// <summary>
/// Keeps the data and keys that a local run creates in a project out of git. It names those files instead of ignoring the whole directory,
/// which may also hold the user's.
/// </summary>
internal static class GitIgnore
{
    private const string Name = ".gitignore";

    private static readonly string[] s_header = ["# Created by Etcd.Aspire.Hosting.", $"/{Name}"];

    /// <summary>Creates the directory's .gitignore, or adds the patterns that it lacks.</summary>
    public static void Add(string directory, params string[] patterns)
    {
        string file = Path.Combine(Directory.CreateDirectory(directory).FullName, Name);
        string[] missing = File.Exists(file) ? [.. patterns.Except(File.ReadAllLines(file))] : [.. s_header, .. patterns];
        // An existing file's last line may lack its line end.
        if (missing.Length > 0)
            File.AppendAllText(file, $"{(File.Exists(file) ? "\n" : "")}{string.Join('\n', missing)}\n");
    }

    /// <summary>Deletes the directory's .gitignore, if it has nothing but what <see cref="Add"/> wrote for these patterns.</summary>
    public static void Remove(string directory, params string[] patterns)
    {
        string file = Path.Combine(directory, Name);
        if (File.Exists(file) && File.ReadAllLines(file).SequenceEqual([.. s_header, .. patterns]))
            File.Delete(file);
    }
}
