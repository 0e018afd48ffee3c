using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.TestKit.Processes;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a paused server does not run, and is not left behind. Method: a script in place of the server, and its state in /proc.</summary>
[Needs("/bin/sh")]
public sealed class BenchMemberTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("member-");

    public static bool IsLinux => OperatingSystem.IsLinux();

    [Fact(Skip = "the bench needs Linux", SkipUnless = nameof(IsLinux))]
    public async Task A_paused_member_can_be_resumed_or_asked_to_stop()
    {
        string script = Path.Combine(_folder.FullName, "server");
        // A shell writes it. If this process did, a child of another test could inherit the open file, and Linux would refuse to run it.
        using Process writer = ExternalPrograms.Start(
            new ProcessStartInfo("/bin/sh", ["-c", "echo \"$1\" >\"$0\" && chmod +x \"$0\"", script, "#!/bin/sh\nexec sleep 600"]));
        await writer.WaitForExitAsync(TestContext.Current.CancellationToken);
        using var member = new BenchMember(script, Path.Combine(_folder.FullName, "data"), "m", port: 0, peerPort: 0, advertisedPeerPort: 0, "", []);

        await UntilAsync(() => File.ReadAllText($"/proc/{member.ProcessId}/comm") == "sleep\n");
        member.Pause();
        await UntilAsync(() => member.IsPaused);
        member.Resume();
        await UntilAsync(() => !member.IsPaused);
        member.Pause();
        await UntilAsync(() => member.IsPaused);
        member.RequestStop();
        await UntilAsync(() => member.HasExited);
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
