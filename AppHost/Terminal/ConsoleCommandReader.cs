using System.Runtime.InteropServices;
using Microsoft.Extensions.Hosting;

namespace AppHost.Terminal;

/// <summary>
/// Runs typed commands: each line of standard input is one of Aspire's resource commands. At the end of the input, only the reading stops, so the
/// AppHost also runs without a terminal.
/// </summary>
internal sealed class ConsoleCommandReader(
    DistributedApplicationModel model, ResourceCommandService commands, ResourceNotificationService states, StatusLines status) : BackgroundService
{
    public const string Usage = "stop NAME, start NAME, restart NAME, status, help; Ctrl+C stops the cluster.";

    // Members come first, so that a plain number selects a member.
    private IResource[] Resources =>
        [.. model.Resources.OfType<EtcdClusterResource>().SelectMany(static c => c.Members), .. model.Resources.OfType<ProjectResource>()];

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // The system suspends a background program (started with &) that reads from its terminal.
        if (!Console.IsInputRedirected && !OperatingSystem.IsWindows() && ForegroundGroup(0) != OwnGroup())
            return;

        // Read standard input directly, because Console's reader changes terminal settings; and on a pool thread, because the read cannot be
        // cancelled.
        using var input = new StreamReader(Console.OpenStandardInput());
        while (await Task.Run(() => ReadLine(input), stoppingToken).WaitAsync(stoppingToken) is { } line)
            await RunAsync(line, stoppingToken);
    }

    [DllImport("libc", EntryPoint = "tcgetpgrp")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ForegroundGroup(int file);

    [DllImport("libc", EntryPoint = "getpgrp")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int OwnGroup();

    private static string? ReadLine(StreamReader input)
    {
        try
        {
            return input.ReadLine();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The terminal is gone or cannot be read: nohup leaves an input that is write-only.
            return null;
        }
    }

    private async Task RunAsync(string line, CancellationToken cancellationToken)
    {
        string[] words = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        switch (words)
        {
            case []:
                break;
            case ["help" or "?"]:
                Console.WriteLine(Usage);
                break;
            case ["status"]:
                await status.PrintMembersAsync(cancellationToken);
                break;
            case ["stop" or "start" or "restart", var name]:
                IResource? resource = Resources.FirstOrDefault(r => r.Name == name || r.Name.EndsWith("-" + name, StringComparison.Ordinal));
                if (resource is null)
                {
                    Console.WriteLine($"Unknown name '{name}'. Known names: {Names}.");
                    break;
                }

                Task running = ExecuteAsync(resource, words[0], cancellationToken);
                if (words[0] == KnownResourceCommands.StopCommand)
                {
                    // Do not await a start: it may wait for resources that the next command starts.
                    await running;
                }

                break;
            case ["stop" or "start" or "restart", ..]:
                Console.WriteLine($"'{words[0]}' needs one name: {Names}.");
                break;
            default:
                Console.WriteLine($"Unknown command '{line.Trim()}'. Commands: {Usage}");
                break;
        }
    }

    private string Names => string.Join(", ", Resources.Select(r => r.Name));

    /// <summary>Runs a command and prints its result, even if nobody awaits it.</summary>
    private async Task ExecuteAsync(IResource resource, string command, CancellationToken cancellationToken)
    {
        try
        {
            await ExecuteAndDescribeAsync(resource, command, cancellationToken);
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            Console.WriteLine($"{command} {resource.Name}: {e.Message}");
        }
    }

    private async Task ExecuteAndDescribeAsync(IResource resource, string command, CancellationToken cancellationToken)
    {
        ExecuteCommandResult result = await commands.ExecuteCommandAsync(resource, command, cancellationToken);
        if (!result.Success && resource is ProjectResource && command == KnownResourceCommands.RestartCommand)
        {
            // Without a quorum, a service that revokes its leases takes longer to stop than Aspire waits. It would then stay stopped.
            Console.WriteLine($"{command} {resource.Name}: {result.Message} Starting it once it has stopped.");
            // A process that Aspire has given up on stays "Unknown", even after it has ended.
            await states.WaitForResourceAsync(resource.Name, [.. KnownResourceStates.TerminalStates, "Unknown"], cancellationToken);
            result = await commands.ExecuteCommandAsync(resource, KnownResourceCommands.StartCommand, cancellationToken);
        }

        if (!result.Success)
        {
            Console.WriteLine($"{command} {resource.Name}: {result.Message}");
            return;
        }

        // The command completes before the process has exited or is serving.
        if (command == KnownResourceCommands.StopCommand)
            await states.WaitForResourceAsync(resource.Name, KnownResourceStates.TerminalStates, cancellationToken);
        else
            await states.WaitForResourceHealthyAsync(resource.Name, WaitBehavior.WaitOnResourceUnavailable, cancellationToken);

        Console.WriteLine(await status.DescribeAsync(resource, cancellationToken));
    }
}
