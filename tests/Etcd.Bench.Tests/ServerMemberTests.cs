using System.Runtime.Versioning;
using Etcd.Bench.Compare;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a paused server does not run, and is not left behind. Method: a script in place of the server, and its state in /proc.</summary>
[SupportedOSPlatform("linux")]
public sealed class ServerMemberTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("member-");

    public static bool IsLinux => OperatingSystem.IsLinux();

    [Fact(Skip = "the bench needs Linux", SkipUnless = nameof(IsLinux))]
    public void A_paused_member_can_be_resumed_or_asked_to_stop()
    {
        string script = Path.Combine(_folder.FullName, "server");
        File.WriteAllText(script, "#!/bin/sh\nexec sleep 600\n");
        File.SetUnixFileMode(script, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        using var member = new ServerMember(script, Path.Combine(_folder.FullName, "data"), "m", port: 0, peerPort: 0, advertisedPeerPort: 0, "", []);
        bool IsPaused() => File.ReadAllText($"/proc/{member.ProcessId}/status").Contains("(stopped)", StringComparison.Ordinal);

        member.Pause();
        Assert.True(SpinWait.SpinUntil(IsPaused, Patience));
        member.Resume();
        Assert.True(SpinWait.SpinUntil(() => !IsPaused(), Patience));
        member.Pause();
        Assert.True(SpinWait.SpinUntil(IsPaused, Patience));
        member.RequestStop();
        Assert.True(SpinWait.SpinUntil(() => member.HasExited, Patience));
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
