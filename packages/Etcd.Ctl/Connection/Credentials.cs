using System.Buffers.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;

namespace Etcd.Ctl.Connection;

/// <summary>Takes the user's name and password from the flags, or asks for the password.</summary>
internal static class Credentials
{
    /// <summary>Reads the flags, and asks for a password that is missing.</summary>
    public static void Apply(Invocation call, GlobalFlags flags, EtcdClientOptions options)
    {
        (string user, string password, string token) = (call.Get(flags.User).Value, call.Get(flags.Password).Value, call.Get(flags.Token).Value);
        if (call.Get(flags.TokenFile) is { Length: > 0 } file)
        {
            // One of the credentials may come from the environment, and the command must not run as an unintended user.
            options.TokenFile = password.Length + token.Length == 0 && !user.Contains(':', StringComparison.Ordinal)
                ? file
                : throw Refusals.BadArguments("--token-file cannot be combined with a password or --auth-jwt-token");
            options.Username = user.Length == 0 ? null : user;
            return;
        }

        if (token.Length > 0)
        {
            options.Token = token;
            return;
        }

        if (user.Length == 0)
            return;

        (user, password) = Read(call.Terminal, user, password, "Password: ");

        // If either is missing, etcdctl does not sign in, and the members report what is missing.
        if (user.Length > 0 && password.Length > 0)
            (options.Username, options.Password) = (user, password);
    }

    /// <summary>The subject of the token in the file, or else the user; null if there is neither.</summary>
    public static string? NameOf(EtcdClientOptions options) => ReadToken(options, static claims => (string?)claims?["sub"]) ?? options.Username;

    /// <summary>When the token that is now in the file expires; null if that is unknown.</summary>
    public static DateTimeOffset? ExpiryOf(EtcdClientOptions options) =>
        ReadToken<DateTimeOffset?>(
            options, static claims => (double?)claims?["exp"] is { } seconds ? DateTimeOffset.FromUnixTimeSeconds((long)seconds) : null);

    /// <summary>Reads the flags for a user, <c>name[:password]</c>, and for a password.</summary>
    /// <param name="terminal">Where to ask for a password that is missing.</param>
    /// <param name="user">The user.</param>
    /// <param name="password">The password; empty if it is not given by itself.</param>
    /// <param name="question">The question.</param>
    public static (string User, string Password) Read(Terminal terminal, string user, string password, string question)
    {
        if (password.Length > 0)
            return (user, password);

        int end = user.IndexOf(':', StringComparison.Ordinal);
        return end < 0 ? (user, Prompt.AskSecret(terminal, question)) : (user[..end], user[(end + 1)..]);
    }

    private static T? ReadToken<T>(EtcdClientOptions options, Func<JsonNode?, T?> read)
    {
        try
        {
            return options.TokenFile is { } file && File.ReadAllText(file).Split('.') is [_, var claims, _]
                ? read(JsonNode.Parse(Base64Url.DecodeFromChars(claims)))
                : default;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException
            or FormatException or JsonException or InvalidOperationException or ArgumentException)
        {
            // The first call reports it.
            return default;
        }
    }
}
