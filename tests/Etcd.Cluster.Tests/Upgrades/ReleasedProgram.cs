using System.IO.Compression;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Upgrades;

public sealed class FirstRelease() : ReleasedServer("89f29ba", "ETCD_FIRST_SERVER");

public sealed class PreviousRelease() : ReleasedServer("8fabe3d1", "ETCD_PREVIOUS_SERVER");

public sealed class Release020() : ReleasedServer("4a210bdd", "ETCD_0_2_0_SERVER");

public sealed class Release030() : ReleasedServer("6b9eacd3", "ETCD_0_3_0_SERVER");

/// <summary>Today's DeployedWorker on the SDK of 0.2.0.</summary>
public sealed class Worker020() : ReleasedProgram("4a210bdd", Project, "ETCD_0_2_0_WORKER")
{
    private const string Project = "tests/Etcd.LockWorker";

    protected override void Prepare(string folder)
    {
        foreach (string file in (string[])["DeployedWorker.cs", "Etcd.LockWorker.csproj"])
            File.Copy(Path.Combine(Repository.Root, Project, file), Path.Combine(folder, file), overwrite: true);
        File.WriteAllText(Path.Combine(folder, "Program.cs"), "await Etcd.LockWorker.DeployedWorker.RunAsync(args[1], args[2]);");
    }
}

public abstract class ReleasedServer(string commit, string variable) : ReleasedProgram(commit, "Etcd.Server", variable)
{
    internal async Task<ServerProgram> GetAsync() => new($"release {Commit}", await GetExecutableAsync());
}

/// <summary>A program of a release: the file that a variable names, or else a build from the git history.</summary>
public abstract class ReleasedProgram(string commit, string project, string variable) : IDisposable
{
    private readonly TempFolder _folder = new();
    private Task<string>? _build;

    protected string Commit => commit;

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
        Assert.True(result.ExitCode == 0, $"Cannot build release {commit}. Fetch the whole history, or set {variable}.\n{result}");
    }

    private async Task<string> BuildAsync()
    {
        (string zip, string source, string output) = (_folder.File("source.zip"), _folder.File("source"), _folder.File("program"));
        await RunAsync(Repository.Root, "git", "archive", "-o", zip, commit);
        await ZipFile.ExtractToDirectoryAsync(zip, source, TestContext.Current.CancellationToken);
        Prepare(Path.Combine(source, project));

        // A vulnerability that is reported after a release must not fail its build.
        await RunAsync(
            source, "dotnet", "build", project, "-c", "Release", "-o", output,
            "-p:RunAnalyzers=false", "-p:NuGetAudit=false", "--disable-build-servers");
        return Path.Combine(output, Path.GetFileName(project) + (OperatingSystem.IsWindows() ? ".exe" : ""));
    }
}
