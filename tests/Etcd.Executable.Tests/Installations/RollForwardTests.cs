using System.Text.RegularExpressions;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Installations;

/// <summary>Goal: the programs start where only a later .NET is installed. Method: their runtime configuration asks for one that never existed.</summary>
public sealed partial class RollForwardTests
{
    [Theory]
    [InlineData("Etcd.Server", "Etcd.Server")]
    [InlineData("packages/Etcd.Ctl", "etcdctl")]
    [InlineData("packages/Etcd.Utl", "etcdutl")]
    public async Task A_program_runs_on_the_next_major_version(string project, string name)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        string program = Path.Combine(TestKit.Repository.OutputOf(project), name);
        using var folder = new TempFolder();
        string older = folder.File("runtimeconfig.json");
        string built = await File.ReadAllTextAsync(program + ".runtimeconfig.json", token);
        Assert.Matches(FrameworkVersion(), built);
        await File.WriteAllTextAsync(older, FrameworkVersion().Replace(built, $"{Environment.Version.Major - 1}.99.0"), token);

        CommandResult result = await CapturedProcess.RunAsync("dotnet", ["exec", "--runtimeconfig", older, program + ".dll", "--help"], cancellation: token);

        Assert.True(result.ExitCode == 0, result.ToString());
    }

    [GeneratedRegex(@"\d+\.0\.0")]
    private static partial Regex FrameworkVersion();
}
