using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>
/// A private mount namespace in which a tmpfs covers one directory. Nothing in it outlives the test, even if the test's process is killed: its
/// holder then reads the end of stdin, and kills the programs that the test started there. The kernel frees the mounts and their loop devices
/// with the namespace's last process.
/// </summary>
internal sealed class MountNamespace : IAsyncDisposable
{
    // The holder ignores Ctrl+C, since it must outlive the test. It never runs unless unshare has made a new namespace.
    private const string Hold = """
        trap '' HUP INT TERM
        mount -t tmpfs -o mode=700 images "$0" || exit
        echo mounted
        read -r _
        for process in /proc/[0-9]*; do
          [ "$process" != /proc/$$ ] && [ "$process/ns/mnt" -ef /proc/$$/ns/mnt ] && kill -KILL "${process#/proc/}"
        done
        """;

    private readonly CapturedProcess _holder;

    private MountNamespace(CapturedProcess holder) => _holder = holder;

    /// <summary>The words to put before a command to run it in the namespace. The command keeps the process ID, so signals reach it.</summary>
    public IReadOnlyList<string> Launcher => ["nsenter", "--mount", $"--target={_holder.Id}"];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static async Task<MountNamespace> CreateAsync(string directory)
    {
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
            ExternalPrograms.SkipAsMissing("loop mounts need Linux and root: run the tests with sudo");

        var holder = CapturedProcess.Start("unshare", ["--mount", "--propagation=private", "sh", "-c", Hold, directory], keepsInput: true);
        try
        {
            await holder.WaitUntilAsync("the tmpfs", () => new(holder.StdoutLines.Contains("mounted")), Cancel);
            return new MountNamespace(holder);
        }
        catch
        {
            await holder.DisposeAsync();
            throw;
        }
    }

    /// <summary>Translates a path in the namespace to the one by which this process reaches it.</summary>
    public string FromOutside(string path) => $"/proc/{_holder.Id}/root{path}";

    /// <summary>The "major:minor" number of the device that one of the namespace's mounts is on; null for any other mount.</summary>
    public string? DeviceOf(string mountId) =>
        // 412 398 7:0 / /mnt/disk rw,relatime - ext4 /dev/loop0 rw
        File.ReadLines($"/proc/{_holder.Id}/mountinfo").Select(static line => line.Split(' ')).FirstOrDefault(m => m[0] == mountId)?[2];

    /// <summary>Runs a command in the namespace, and requires that it succeeds.</summary>
    public async Task RunAsync(params string[] command)
    {
        CommandResult result = await CapturedProcess.RunAsync(
            Launcher[0], [.. Launcher.Skip(1), ExternalPrograms.Resolve(command[0]), .. command[1..]], cancellation: Cancel);
        Assert.True(result.ExitCode == 0, $"{string.Join(' ', command)}: {result}");
    }

    public async ValueTask DisposeAsync()
    {
        _holder.EndInput();
        await _holder.WaitForExitAsync(CancellationToken.None);
        await _holder.DisposeAsync();
    }
}
