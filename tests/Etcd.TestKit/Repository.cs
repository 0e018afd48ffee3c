namespace Etcd.TestKit;

/// <summary>The files of this repository, for tests that read them.</summary>
internal static class Repository
{
    /// <summary>The folder with the solution.</summary>
    public static string Root { get; } = Find();

    /// <summary>A project's output folder, for the configuration that this test was built in.</summary>
    /// <param name="project">The project's folder, such as <c>packages/Etcd.Ctl</c>.</param>
    public static string OutputOf(string project)
    {
        // tests/PROJECT/bin/Debug/net11.0
        string[] own = Path.GetRelativePath(Root, AppContext.BaseDirectory).Split(Path.DirectorySeparatorChar);
        return Path.Combine([Root, project, .. own[2..]]);
    }

    private static string Find()
    {
        string? folder = AppContext.BaseDirectory;
        while (folder is not null && !File.Exists(Path.Combine(folder, "Etcd.Aspire.sln")))
            folder = Path.GetDirectoryName(folder);

        return folder ?? throw new InvalidOperationException("the tests do not run inside of the repository");
    }
}
