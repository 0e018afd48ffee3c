using System.Diagnostics;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Installations;

/// <summary>What <c>tools/archive</c> makes; or, if ETCD_TARBALL names one, that archive.</summary>
public sealed class ServerArchive : IAsyncLifetime
{
    private readonly TempFolder _folder = new();

    /// <summary>The archive.</summary>
    public string File { get; private set; } = Environment.GetEnvironmentVariable("ETCD_TARBALL") ?? "";

    public async ValueTask InitializeAsync()
    {
        if (File.Length > 0 || !OperatingSystem.IsLinux())
            return;

        using Process script = ExternalPrograms.Start(
            new ProcessStartInfo(Path.Combine(Repository.Root, "tools", "archive"), [_folder.Path]) { RedirectStandardOutput = true });
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        // Three native executables on two cores, if none of their parts has been built before.
        limit.CancelAfter(2 * CapturedProcess.BuildTimeout);
        try
        {
            File = (await script.StandardOutput.ReadToEndAsync(limit.Token)).TrimEnd('\n');
            await script.WaitForExitAsync(limit.Token);
            Assert.True(script.ExitCode == 0, "tools/archive failed; its output is that of the tests");
        }
        finally
        {
            if (!script.HasExited)
                script.Kill(entireProcessTree: true);
        }
    }

    public ValueTask DisposeAsync()
    {
        _folder.Dispose();
        return ValueTask.CompletedTask;
    }
}
