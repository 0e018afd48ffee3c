using System.IO.Compression;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Releases;

public sealed class PreviousRelease() : ReleasedServer("8fabe3d1", "ETCD_PREVIOUS_SERVER");

public sealed class Release020() : ReleasedServer("4a210bdd", "ETCD_0_2_0_SERVER");

/// <summary>The server of a release: the file that a variable names, or else a build from the git history.</summary>
public abstract class ReleasedServer(string commit, string variable) : IDisposable
{
    private readonly TempFolder _folder = new();
    private Task<string>? _build;

    public void Dispose()
    {
        _folder.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>The first test builds it, because a fixture cannot be skipped if git is missing.</summary>
    internal async Task<ServerProgram> GetAsync() => new(
        $"release {commit}",
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } file ? file : await (_build ??= BuildAsync()));

    private async Task RunAsync(string folder, string program, params string[] arguments)
    {
        await using var process = CapturedProcess.Start(program, arguments, folder: folder);
        CommandResult result = await process.WaitForExitAsync(CapturedProcess.BuildTimeout, TestContext.Current.CancellationToken);
        Assert.True(result.ExitCode == 0, $"Cannot build release {commit}. Fetch the whole history, or set {variable}.\n{result}");
    }

    private async Task<string> BuildAsync()
    {
        (string zip, string source, string output) = (_folder.File("source.zip"), _folder.File("source"), _folder.File("server"));
        await RunAsync(Repository.Root, "git", "archive", "-o", zip, commit);
        await ZipFile.ExtractToDirectoryAsync(zip, source, TestContext.Current.CancellationToken);

        // A vulnerability that is reported after a release must not fail its build.
        await RunAsync(
            source, "dotnet", "build", "Etcd.Server", "-c", "Release", "-o", output,
            "-p:RunAnalyzers=false", "-p:NuGetAudit=false", "--disable-build-servers");
        return Path.Combine(output, OperatingSystem.IsWindows() ? "Etcd.Server.exe" : "Etcd.Server");
    }
}
