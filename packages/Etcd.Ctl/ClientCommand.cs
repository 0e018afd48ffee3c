using Etcd.CommandLine.Commands;

namespace Etcd.Ctl;

/// <summary>A command that connects to members. Its global flags may come from environment variables.</summary>
/// <param name="usage">Its name and arguments.</param>
/// <param name="summary">One line for the list of commands.</param>
/// <param name="group">Its section in the list of commands; null for a subcommand.</param>
internal abstract class ClientCommand(string usage, string summary, CommandGroup? group = null) : ConsoleCommand(usage, summary, group)
{
    public override bool ReadsVariables => true;

    /// <summary>The arguments that are keys, prefixes or names of work, as opposed to values, files and programs.</summary>
    public virtual IEnumerable<string> KeysOf(Invocation call) => [];
}
