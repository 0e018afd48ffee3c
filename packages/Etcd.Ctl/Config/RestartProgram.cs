using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;
using Etcd.CommandLine;
using Etcd.Configuration;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Ctl.Config;

/// <summary>The program of <c>--restart-with</c>. It runs without a shell, so it gets its arguments as they were given.</summary>
/// <param name="words">The program and its arguments.</param>
/// <param name="keepsOutputClean">Whether its output must stay out of this command's standard output.</param>
internal sealed partial class RestartProgram(string[] words, bool keepsOutputClean)
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    // Quotes group, and nothing escapes, so that a Windows path needs no change.
    [GeneratedRegex("""(?:'(?<part>[^']*)'|"(?<part>[^"]*)"|(?<part>[^\s'"]+))+|(?<unclosed>['"])""")]
    private static partial Regex Word { get; }

    [GeneratedRegex(@"^\w+=")]
    private static partial Regex Assignment { get; }

    /// <exception cref="CommandFailedException">The text is not one program with its arguments.</exception>
    public static RestartProgram Parse(string text, bool keepsOutputClean)
    {
        MatchCollection words = Word.Matches(text);
        string[] unquoted = [.. words.Select(static word => string.Concat(word.Groups["part"].Captures))];
        string? fault = words.Any(static word => word.Groups["unclosed"].Success) ? "has a quote that is not closed"
            : unquoted is [] or ["", ..] ? "needs a program, such as \"kubectl rollout restart deployment/orders\""
            : Assignment.IsMatch(unquoted[0])
                || words.Any(static word => word.Value is "&&" or "||" or "|" or "&" or ";" or "<" or ">" or ">>" or "2>&1")
                ? "runs one program, without a shell. For more, pass a script, or \"sh -c '...'\""
            : null;
        return fault is null ? new(unquoted, keepsOutputClean) : throw Refusals.BadArguments($"--restart-with {fault}");
    }

    /// <summary>Messages name only the program, because they reach the history, and an argument may be a secret.</summary>
    /// <exception cref="EtcdConfigurationException">The program did not start, or has failed.</exception>
    public async Task RunAsync(CancellationToken cancellation)
    {
        // Standard input may be the settings file.
        using SafeFileHandle nothing = File.OpenNullHandle();
        using SafeFileHandle? errors = keepsOutputClean ? Console.OpenStandardErrorHandle() : null;
        using Process process = Start(new(words[0], words[1..]) { StandardInputHandle = nothing, StandardOutputHandle = errors });
        try
        {
            await process.WaitForExitAsync(cancellation);
        }
        catch (OperationCanceledException)
        {
            await StopAsync(process);
            throw;
        }

        if (process.ExitCode != 0)
            throw new EtcdConfigurationException($"The program '{words[0]}' exited with code {process.ExitCode}.");
    }

    private Process Start(ProcessStartInfo start)
    {
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            throw new EtcdConfigurationException($"The program '{words[0]}' did not start: {new Win32Exception(e.NativeErrorCode).Message}.", e);
        }
    }

    // Ctrl+C reaches the program too, and a deployment tool then needs a moment to release its lock.
    private static async Task StopAsync(Process process)
    {
        Task exit = process.WaitForExitAsync(CancellationToken.None);
        await exit.WaitAsync(StopTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        process.Kill(entireProcessTree: true);
        await exit.WaitAsync(StopTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
