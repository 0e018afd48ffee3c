using Etcd.CommandLine.Completion;
using Etcd.CommandLine.Help;
using Etcd.CommandLine.Parsing;
using Etcd.CommandLine.Variables;
using Etcd.Server.Hosting;
using Etcd.Server.Primitives;

namespace Etcd.CommandLine.Commands;

/// <summary>The root command of a program, with its commands and global flags.</summary>
public abstract class ProgramCommand : ConsoleCommand
{
    /// <summary>Creates a program.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="summary">Its one-line description.</param>
    protected ProgramCommand(string name, string summary)
        : base(name, summary)
    {
    }

    /// <summary>The groups of commands, in the order of the help.</summary>
    public IReadOnlyList<CommandGroup> Groups { get; protected init; } = [];

    /// <summary>The last line of each help; null for none.</summary>
    public string? HelpFooter { get; protected init; }

    /// <summary>Whether a command's help shows only its usage, as in etcdutl.</summary>
    public bool ShowsOnlyUsage { get; protected init; }

    /// <summary>Whether a usage error is printed again at the end, as in etcdutl.</summary>
    public bool RepeatsErrors { get; protected init; }

    /// <summary>Whether the help of each command lists the program's flags.</summary>
    public bool ListsOwnFlags { get; protected init; } = true;

    /// <summary>The prefix of the environment variables, such as ETCDCTL; null if the program reads no variables.</summary>
    public string? VariablePrefix { get; protected init; }

    /// <summary>Variables with this prefix that do not correspond to a flag.</summary>
    public IReadOnlyList<string> OtherVariables { get; protected init; } = [];

    /// <inheritdoc/>
    public override bool IsRunnable => false;

    /// <inheritdoc/>
    public override Task RunAsync(Invocation call, CancellationToken cancellation) => throw new NotSupportedException($"{Name} needs a command.");

    /// <summary>Parses and runs a command line.</summary>
    /// <param name="input">The arguments of the program.</param>
    /// <param name="terminal">The streams to use.</param>
    /// <param name="cancellation">Cancels the command.</param>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(IReadOnlyList<string> input, Terminal terminal, CancellationToken cancellation)
    {
        ConsoleCommand command = this;
        try
        {
            if (input is [ShellCompletions.Command or ShellCompletions.CommandWithoutDescriptions, ..])
            {
                ShellCompletions.Write(this, [.. input.Skip(1)], terminal, hasDescriptions: input[0] == ShellCompletions.Command);
                return ExitCodes.Success;
            }

            // The command "version" stays as scripts expect it from etcd's tools.
            if (input is ["--version"])
            {
                terminal.Output.WriteLine($"{Name} of Etcd.Aspire {Release.Text}");
                terminal.Output.Flush();
                return ExitCodes.Success;
            }

            (command, IReadOnlyList<string> rest) = CommandSearch.Find(this, input);
            if (command.IsInterruptibleInBackground && terminal.IsOfProcess)
                StopSignals.StopIgnoringInterrupt();

            await RunAsync(command, rest, terminal, cancellation).ConfigureAwait(false);
            return ExitCodes.Success;
        }
        catch (UnknownCommandException e)
        {
            return Refuse(e, $"Run '{Name} --help' for usage.", terminal);
        }
        catch (UsageException e)
        {
            return Refuse(e, HelpText.UsageOf(command, this), terminal);
        }
        catch (OperationCanceledException)
        {
            // Interrupted while it waited for something.
            terminal.Error.WriteLine("Error: context canceled");
            return ExitCodes.Error;
        }
        catch (Exception e) when ((e as CommandFailedException ?? Explain(e)) is { } failure)
        {
            if (!failure.IsTold)
                terminal.Error.WriteLine($"Error: {failure.Message}");

            return failure.ExitCode;
        }
        finally
        {
            terminal.Error.Flush();
        }
    }

    /// <summary>
    /// Converts another exception to a <see cref="CommandFailedException"/>; returns null if it is a bug rather than a user's error.
    /// </summary>
    protected virtual CommandFailedException? Explain(Exception exception) => null;

    private async Task RunAsync(ConsoleCommand command, IReadOnlyList<string> input, Terminal terminal, CancellationToken cancellation)
    {
        try
        {
            Invocation call = command.Read(input, terminal);
            if (call.Get(command.Help) || !command.IsRunnable)
            {
                terminal.Output.Write(HelpText.Of(command, this));
                return;
            }

            if (command.ReadsVariables && VariablePrefix is not null)
                call = FlagVariables.Apply(this, call);

            await command.RunAsync(call, cancellation).ConfigureAwait(false);
        }
        finally
        {
            // Flush before a failure is reported on stderr, because the failure may be that stdout cannot be written.
            terminal.Output.Flush();
        }
    }

    private int Refuse(Exception cause, string advice, Terminal terminal)
    {
        terminal.Error.WriteLine($"Error: {cause.Message}\n{advice}{(RepeatsErrors ? $"\nError: {cause.Message}" : "")}");
        return ExitCodes.Error;
    }
}
