using AppHost.Samples;
using Aspire.Hosting.Run;

namespace Etcd.AppHost.Tests;

/// <summary>Goal: the commands that kill or pause a member hit no other process.</summary>
public sealed class MemberFaultsTests
{
    [Theory]
    [InlineData("Running", 4711, 4711)]
    [InlineData("Paused", 4711, 4711)]
    [InlineData("Running", 0, null)]
    [InlineData("Running", -1, null)]
    [InlineData("Running", null, null)]
    [InlineData("Starting", 0, null)]
    [InlineData("Finished", 4711, null)]
    public void A_member_that_starts_or_has_ended_has_no_process_to_signal(string state, int? shown, int? expected)
    {
        var member = new CustomResourceSnapshot { ResourceType = "Executable", State = state, Properties = [new("executable.pid", shown)] };

        Assert.Equal(expected, MemberFaultsExtensions.ProcessIdOf(member));
        Assert.Equal(expected, MemberProcess.IdOf(member));
    }
}
