using Etcd.CommandLine;

namespace Etcd.Ctl.Users;

/// <summary>Reads the new password of a user.</summary>
internal static class NewPassword
{
    /// <summary>Prompts for the password twice, or takes the next line of stdin without a prompt.</summary>
    /// <exception cref="CommandFailedException">The password is empty, or the two entries differ.</exception>
    public static string Read(Terminal terminal, string user, bool isInteractive)
    {
        if (!isInteractive)
            return terminal.Input.ReadLine() ?? "";

        string password = Prompt.AskSecret(terminal, $"Password of {user}: ");
        if (password.Length == 0)
            throw Refusals.BadArguments("empty password");

        return Prompt.AskSecret(terminal, $"Type password of {user} again for confirmation: ") == password
            ? password
            : throw Refusals.BadArguments("given passwords are different");
    }
}
