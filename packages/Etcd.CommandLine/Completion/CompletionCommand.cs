using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;

namespace Etcd.CommandLine.Completion;

/// <summary><c>completion SHELL</c>: writes the script with which a shell completes this program's commands and flags.</summary>
/// <param name="program">The name of the program.</param>
/// <param name="group">Its section in the list of commands.</param>
public sealed class CompletionCommand(string program, CommandGroup? group = null)
    : ConsoleCommand("completion [bash|zsh|fish|powershell]", "Generates a shell completion script", group)
{
    /// <inheritdoc/>
    public override IReadOnlyList<string> ArgumentChoices => ShellScripts.Shells;

    /// <inheritdoc/>
    public override bool NamesFlagsInUsage => false;

    /// <inheritdoc/>
    public override string Details => $"""
        Generates a shell completion script for {program}. To load it in every new shell:

        Bash, for one user:
          {program} completion bash > ~/.local/share/bash-completion/completions/{program}

        Zsh, with compinit enabled:
          {program} completion zsh > "$fpath[1]/_{program}"

        Fish:
          {program} completion fish > ~/.config/fish/completions/{program}.fish

        PowerShell, in the profile:
          {program} completion powershell | Out-String | Invoke-Expression
        """;

    /// <inheritdoc/>
    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(1);
        string shell = call.Arguments[0];
        call.Terminal.Output.Write(ShellScripts.Of(shell, program)
            ?? throw new UsageException($"invalid argument {GoText.Quote(shell)} for {GoText.Quote($"{program} {Name}")}"));
        return Task.CompletedTask;
    }
}
