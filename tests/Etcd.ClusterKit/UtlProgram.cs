using Etcd.TestKit.Processes;

namespace Etcd.ClusterKit;

/// <summary>This project's etcdutl as a process.</summary>
internal static class UtlProgram
{
    public static string Executable => Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "etcdutl.exe" : "etcdutl");

    /// <summary>Runs it, whatever comes of it.</summary>
    public static Task<CommandResult> TryAsync(params IEnumerable<string> arguments) =>
        CapturedProcess.RunAsync(Executable, arguments, cancellation: TestContext.Current.CancellationToken);

    /// <summary>Runs it with additional variables, whatever comes of it.</summary>
    public static Task<CommandResult> TryAsync(IReadOnlyDictionary<string, string> environment, params IEnumerable<string> arguments) =>
        CapturedProcess.RunAsync(Executable, arguments, environment, cancellation: TestContext.Current.CancellationToken);

    /// <summary>Runs it, and requires that it succeeds.</summary>
    /// <returns>Its stdout.</returns>
    public static async Task<string> RunAsync(params IEnumerable<string> arguments)
    {
        CommandResult result = await TryAsync(arguments);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout;
    }
}
