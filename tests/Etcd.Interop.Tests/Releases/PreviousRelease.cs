using System.IO.Compression;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Releases;

/// <summary>The server of the previous release: the file that ETCD_PREVIOUS_SERVER names, or else a build from the git history.</summary>
public sealed class PreviousRelease : IDisposable
{
    private const string Commit = "8fabe3d1";

    private readonly TempFolder _folder = new();
    private Task<string>? _build;

    public void Dispose() => _folder.Dispose();

    /// <summary>The first test builds it, because a fixture cannot be skipped if git is missing.</summary>
    internal async Task<ServerProgram> GetAsync() => new(
        $"release {Commit}",
        Environment.GetEnvironmentVariable("ETCD_PREVIOUS_SERVER") is { Length: > 0 } file ? file : await (_build ??= BuildAsync()));

    private static async Task RunAsync(string folder, string program, params string[] arguments)
    {
        await using var process = CapturedProcess.Start(program, arguments, folder: folder);
        CommandResult result = await process.WaitForExitAsync(CapturedProcess.BuildPatience, TestContext.Current.CancellationToken);
        Assert.True(result.ExitCode == 0, $"Cannot build release {Commit}. Fetch the whole history, or set ETCD_PREVIOUS_SERVER.\n{result}");
    }

    private async Task<string> BuildAsync()
    {
        (string zip, string source, string output) = (_folder.File("source.zip"), _folder.File("source"), _folder.File("server"));
        await RunAsync(Repository.Root, "git", "archive", "-o", zip, Commit);
        await ZipFile.ExtractToDirectoryAsync(zip, source, TestContext.Current.CancellationToken);

        // A vulnerability that is reported after a release must not fail its build.
        await RunAsync(
            source, "dotnet", "build", "Etcd.Server", "-c", "Release", "-o", output,
            "-p:RunAnalyzers=false", "-p:NuGetAudit=false", "--disable-build-servers");
        return Path.Combine(output, OperatingSystem.IsWindows() ? "Etcd.Server.exe" : "Etcd.Server");
    }
}
