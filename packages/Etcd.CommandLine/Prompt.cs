using System.Text;

namespace Etcd.CommandLine;

/// <summary>Asks the user.</summary>
public static class Prompt
{
    /// <summary>
    /// Prompts for a secret without echoing it. If stdin is not a terminal, returns its next line, or an empty text at its end.
    /// </summary>
    /// <param name="terminal">Where to prompt.</param>
    /// <param name="question">The prompt.</param>
    public static string AskSecret(Terminal terminal, string question)
    {
        terminal.Output.Write(question);
        terminal.Output.Flush();
        string secret = Console.IsInputRedirected || !terminal.IsOfProcess ? terminal.Input.ReadLine() ?? "" : ReadHidden();
        terminal.Output.WriteLine();
        terminal.Output.Flush();
        return secret;
    }

    private static string ReadHidden()
    {
        var secret = new StringBuilder();
        while (Console.ReadKey(intercept: true) is var key && key.Key != ConsoleKey.Enter)
        {
            // The character of the backspace key is no part of a password either.
            if (!char.IsControl(key.KeyChar))
                secret.Append(key.KeyChar);
            else if (key.Key == ConsoleKey.Backspace && secret.Length > 0)
                secret.Length--;
            else if (key is { Key: ConsoleKey.U, Modifiers: ConsoleModifiers.Control })
                secret.Clear();
        }

        return secret.ToString();
    }
}
