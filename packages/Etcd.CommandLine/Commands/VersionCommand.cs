namespace Etcd.CommandLine.Commands;

/// <summary><c>version</c>: shows the version of the etcd tool that this program is compatible with.</summary>
/// <param name="program">The name of the program.</param>
/// <param name="group">Its section in the list of commands.</param>
public sealed class VersionCommand(string program, CommandGroup? group = null) : ConsoleCommand("version", $"Shows the version of {program}", group)
{
    private const string Version = "3.7.1";

    /// <inheritdoc/>
    public override string Details => $"Shows the version of etcd's {program} that this program follows. \"{program} --version\" shows its own release.";

    /// <inheritdoc/>
    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.Terminal.Output.WriteLine($"{program} version: {Version}\nAPI version: {Version[..Version.LastIndexOf('.')]}");
        return Task.CompletedTask;
    }
}
