using System.IO.Compression;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Upgrades;

public sealed class ReleasedServer() : ReleasedProgram("Etcd.Server", "ETCD_RELEASED_SERVER")
{
    internal async Task<ServerProgram> GetAsync() => new($"release {Version}", await GetExecutableAsync());
}

/// <summary>Today's DeployedWorker on the released SDK.</summary>
public sealed class ReleasedWorker() : ReleasedProgram(Project, "ETCD_RELEASED_WORKER")
{
    private const string Project = "tests/Etcd.LockWorker";

    protected override void Prepare(string folder)
    {
        foreach (string file in (string[])["DeployedWorker.cs", "Etcd.LockWorker.csproj"])
            File.Copy(Path.Combine(Repository.Root, Project, file), Path.Combine(folder, file), overwrite: true);
        File.WriteAllText(Path.Combine(folder, "Program.cs"), "await Etcd.LockWorker.DeployedWorker.RunAsync(args[1], args[2]);");
    }
}

/// <summary>A program of the last release: the file that a variable names, or else a build from the Git history.</summary>
public abstract class ReleasedProgram(string project, string variable) : IDisposable
{
    internal const string Version = "0.4.0";
    internal const string Commit = "e9e10dd7";

    private readonly TempFolder _folder = new();
    private Task<string>? _build;

    public void Dispose()
    {
        _folder.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>The first test builds it, because a fixture cannot be skipped if git is missing.</summary>
    internal async Task<string> GetExecutableAsync() =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } file ? file : await (_build ??= BuildAsync());

    /// <summary>Changes the project's folder before the build.</summary>
    protected virtual void Prepare(string folder)
    {
    }

    private async Task RunAsync(string folder, string program, params string[] arguments)
    {
        await using var process = CapturedProcess.Start(program, arguments, folder: folder);
        CommandResult result = await process.WaitForExitAsync(CapturedProcess.BuildTimeout, TestContext.Current.CancellationToken);
        Assert.True(result.ExitCode == 0, $"Cannot build release {Version}. Fetch the whole history, or set {variable}.\n{result}");
    }

    private async Task<string> BuildAsync()
    {
        (string zip, string source, string output) = (_folder.File("source.zip"), _folder.File("source"), _folder.File("program"));
        await RunAsync(Repository.Root, "git", "archive", "-o", zip, Commit);
        await ZipFile.ExtractToDirectoryAsync(zip, source, TestContext.Current.CancellationToken);
        Prepare(Path.Combine(source, project));

        // A vulnerability that is reported after a release must not fail its build.
        await RunAsync(
            source, "dotnet", "build", project, "-c", "Release", "-o", output,
            "-p:RunAnalyzers=false", "-p:NuGetAudit=false", "--disable-build-servers");
        return Path.Combine(output, Path.GetFileName(project) + (OperatingSystem.IsWindows() ? ".exe" : ""));
    }
}
