namespace Etcd.Bench.Compare;

/// <summary>The files for reports. Some have a section for each command, so that a single one can be measured again.</summary>
internal static class ResultsFile
{
    /// <summary>The title of the file for one member, which also has the small loads.</summary>
    public const string ComparisonTitle = "# Beside the real etcd\n\nWritten by `bench compare`. The command that a section names measures it alone.\n";

    private const string Title = "# Clusters beside the real etcd\n\nWritten by `bench`; each section says by which command.\n";

    /// <summary>The default path of a report. It is outside version control, so a run never overwrites the published figures.</summary>
    public static string Default(string name) => Path.Combine(Repository.Root, "artifacts", "bench", name);

    public static string PathOf(int members) => Default(members == 1 ? "RESULTS.md" : "RESULTS-cluster.md");

    /// <summary>The file for watches.</summary>
    public static string OfWatches => Default("RESULTS-watch.md");

    /// <summary>The file for ten times the usual numbers.</summary>
    public static string OfLimits => Default("RESULTS-limits.md");

    /// <summary>The file for injected faults.</summary>
    public static string OfFaults => Default("RESULTS-faults.md");

    /// <summary>The file for an application that loses the leader.</summary>
    public static string OfApplication => Default("RESULTS-application.md");

    /// <summary>The file for a noisy neighbor.</summary>
    public static string OfNeighbor => Default("RESULTS-neighbor.md");

    /// <summary>Writes a report, either as the whole file or as one of its sections.</summary>
    /// <param name="path">The file.</param>
    /// <param name="section">The section to replace; null for the whole file.</param>
    /// <param name="text">The report.</param>
    /// <param name="title">The title for a new file with sections; null for that of the clusters.</param>
    public static void Write(string path, string? section, string text, string? title = null)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        File.WriteAllText(path, section is null ? text : WithSection(File.Exists(path) ? File.ReadAllText(path) : title ?? Title, section, text));
    }

    /// <summary>Returns the file with the section replaced, or appended if it is new.</summary>
    public static string WithSection(string file, string section, string text)
    {
        string begin = $"<!-- {section} -->\n", end = $"<!-- end of {section} -->\n";
        string whole = begin + text.TrimEnd() + "\n\n" + end;
        int from = file.IndexOf(begin, StringComparison.Ordinal);
        int to = file.IndexOf(end, StringComparison.Ordinal);
        return from >= 0 && to > from
            ? file[..from] + whole + file[(to + end.Length)..]
            : file.TrimEnd() + "\n\n" + whole;
    }
}
