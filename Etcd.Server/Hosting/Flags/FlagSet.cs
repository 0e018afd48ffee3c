using Etcd.Server.Primitives;
using Etcd.Server.Tls.Trust;

namespace Etcd.Server.Hosting.Flags;

/// <summary>An invalid flag, value or environment variable. The message explains it to the operator.</summary>
/// <param name="message">The explanation.</param>
/// <param name="exitCode">The program's exit code. As in etcd, 2 for a flag that cannot be parsed, otherwise 1.</param>
internal sealed class FlagException(string message, int exitCode = 1) : Exception(message)
{
    public int ExitCode { get; } = exitCode;
}

/// <summary>A command-line flag.</summary>
/// <param name="Name">The name without dashes.</param>
/// <param name="Default">The default as text, for the help.</param>
/// <param name="Help">One line for the help.</param>
/// <param name="Apply">Parses the text and sets the value; throws <see cref="FormatException"/> with the reason.</param>
/// <param name="IsBool">Whether the flag alone means true.</param>
internal sealed record Flag<TOptions>(
    string Name, string Default, string Help, Func<TOptions, string, TOptions> Apply, bool IsBool = false)
{
    /// <summary>The environment variable for the flag: <c>ETCD_LISTEN_CLIENT_URLS</c> for <c>listen-client-urls</c>.</summary>
    public string EnvironmentVariable => "ETCD_" + Name.ToUpperInvariant().Replace('-', '_');

    /// <summary>Whether the flag works only on the command line, not in the environment or in a configuration file.</summary>
    public bool IsArgumentOnly { get; init; }

    /// <summary>
    /// Whether current etcd no longer has this flag, and ignores its environment variable. An invalid variable then only causes a warning.
    /// </summary>
    public bool IsLegacy { get; init; }

    /// <summary>Whether the value must never be shown.</summary>
    public bool IsSecret { get; private init; }

    /// <summary>Whether the value names users, so that anonymous clients must not see it.</summary>
    public bool NamesUsers { get; init; }

    /// <summary>Whether the value may look like a URL with credentials, and must still be taken as it is.</summary>
    public bool IsVerbatim { get; init; }

    /// <summary>Declares a flag whose value is, or may contain, a secret.</summary>
    public static Flag<TOptions> Secret(string name, string help, Func<TOptions, Secret, TOptions> apply) =>
        new(name, "", help, (options, value) => apply(options, new Secret(value))) { IsSecret = true, IsVerbatim = true };
}

/// <summary>
/// Parses command lines by the rules of Go's flag package, which etcd's users know: <c>-f</c> equals <c>--f</c>, and <c>--f v</c> equals
/// <c>--f=v</c>; a boolean takes a value only with <c>=</c>; <c>--</c> ends the flags; the last of several values wins; other words are errors. A
/// flag overrides its environment variable, which overrides the default. Empty variables are ignored.
/// </summary>
internal sealed class FlagSet<TOptions>(IReadOnlyList<Flag<TOptions>> flags)
{
    private const int UnparsedExitCode = 2;

    private readonly Dictionary<string, Flag<TOptions>> _byName = flags.ToDictionary(f => f.Name, StringComparer.Ordinal);

    /// <summary>The result of parsing.</summary>
    /// <param name="Options">The options.</param>
    /// <param name="Set">The names of the flags that the command line or the environment set.</param>
    /// <param name="Warnings">Warnings for the operator: overridden or invalid variables.</param>
    public sealed record Result(TOptions Options, IReadOnlySet<string> Set, IReadOnlyList<string> Warnings);

    /// <summary>Parses a command line and an environment.</summary>
    /// <param name="options">The defaults.</param>
    /// <param name="arguments">The command line without the program's name.</param>
    /// <param name="environment">The environment.</param>
    /// <param name="words">Receives words that are not flags; null if they are not allowed.</param>
    /// <exception cref="FlagException">The input is invalid.</exception>
    public Result Parse(
        TOptions options, IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment, List<string>? words = null)
    {
        var set = new HashSet<string>(StringComparer.Ordinal);
        var warnings = new List<string>();
        options = ApplyEnvironment(options, arguments, environment, set, warnings);
        for (int i = 0; i < arguments.Count; i++)
        {
            if (arguments[i] == "--")
            {
                TakeRest(arguments, i + 1, words);
                break;
            }

            if (words is not null && !arguments[i].StartsWith('-'))
            {
                words.Add(arguments[i]);
                continue;
            }

            (Flag<TOptions> flag, string value) = Take(arguments, ref i);
            options = Set(flag, options, value, $"flag -{flag.Name}", UnparsedExitCode);
            set.Add(flag.Name);
            if (flag.IsSecret && words is null && i + 1 < arguments.Count && !arguments[i + 1].StartsWith('-'))
                throw new FlagException($"the argument after --{flag.Name} is not a valid flag; quote a value that contains spaces");
        }

        return new Result(options, set, warnings);
    }

    /// <summary>Returns a valid command line of flags as it was typed, with its secrets and user names masked.</summary>
    public string[] Redact(IReadOnlyList<string> arguments)
    {
        string[] shown = [.. arguments];
        for (int i = 0; i < shown.Length && shown[i] != "--"; i++)
        {
            (Flag<TOptions> flag, string value) = Take(arguments, ref i);
            if (flag.IsSecret || flag.NamesUsers || Redaction.HasUrlCredentials(value))
                shown[i] = shown[i][..^value.Length] + Redaction.Mask;
        }

        return shown;
    }

    private static void TakeRest(IReadOnlyList<string> arguments, int from, List<string>? words)
    {
        if (from < arguments.Count && words is null)
            throw new FlagException($"'{Redaction.OfUnknown(arguments[from])}' is not a valid flag");

        words?.AddRange(arguments.Skip(from));
    }

    private (Flag<TOptions> Flag, string Value) Take(IReadOnlyList<string> arguments, ref int at)
    {
        string text = arguments[at];
        if (text.Length < 2 || text[0] != '-')
            throw new FlagException($"'{Redaction.OfUnknown(text)}' is not a valid flag");

        string body = text.StartsWith("--", StringComparison.Ordinal) ? text[2..] : text[1..];
        int equals = body.IndexOf('=', StringComparison.Ordinal);
        string name = equals < 0 ? body : body[..equals];
        if (!_byName.TryGetValue(name, out Flag<TOptions>? flag))
            throw new FlagException($"flag provided but not defined: -{Redaction.OfUnknown(name)}", UnparsedExitCode);

        if (equals >= 0)
            return (flag, body[(equals + 1)..]);

        if (flag.IsBool)
            return (flag, "true");

        return ++at < arguments.Count
            ? (flag, arguments[at])
            : throw new FlagException($"flag needs an argument: -{name}", UnparsedExitCode);
    }

    private TOptions ApplyEnvironment(
        TOptions options,
        IReadOnlyList<string> arguments,
        IReadOnlyDictionary<string, string> environment,
        HashSet<string> set,
        List<string> warnings)
    {
        foreach (Flag<TOptions> flag in flags.Where(f => !f.IsArgumentOnly))
        {
            if (!environment.TryGetValue(flag.EnvironmentVariable, out string? value) || value.Length == 0)
                continue;

            if (IsGiven(arguments, flag.Name))
            {
                warnings.Add($"environment variable {flag.EnvironmentVariable} is shadowed by the flag --{flag.Name}");
                continue;
            }

            try
            {
                options = Set(flag, options, value, flag.EnvironmentVariable, exitCode: 1);
                set.Add(flag.Name);
            }
            catch (FlagException e) when (flag.IsLegacy)
            {
                warnings.Add(e.Message);
            }
        }

        return options;
    }

    private static bool IsGiven(IReadOnlyList<string> arguments, string name) => arguments
        .TakeWhile(a => a != "--")
        .Any(a => a.StartsWith('-') && NameOf(a) == name);

    /// <summary>Finds a secret flag that a missing value, a misplaced quote or YAML indentation has made part of another flag's value.</summary>
    private string? SwallowedSecret(string value) => value.Split(' ', '\t', '\n', ',')
        .Where(static word => word.StartsWith('-') || word.Contains('=', StringComparison.Ordinal))
        .Select(NameOf)
        .FirstOrDefault(name => _byName.GetValueOrDefault(name) is { IsSecret: true });

    private static string NameOf(string argument) => argument.TrimStart('-').Split('=', 2)[0];

    private TOptions Set(Flag<TOptions> flag, TOptions options, string value, string source, int exitCode)
    {
        if (!flag.IsVerbatim && Redaction.HasUrlCredentials(value))
            throw new FlagException($"invalid value for {source}: {Redaction.UrlRefusal}", exitCode);

        // A list of issuers may carry CAs, as JSON strings with this prefix.
        bool isJson = value.TrimStart().StartsWith('{');
        IEnumerable<string> parts = value.Split('"').Where(text => !isJson || !text.StartsWith("base64:", StringComparison.Ordinal));
        if (!flag.IsSecret && parts.Any(PemFiles.IsContent))
            throw new FlagException($"invalid value for {source}: it is the content of a PEM file, not a path", exitCode);

        if (!flag.IsSecret && SwallowedSecret(value) is { } secret)
            throw new FlagException($"invalid value for {source}: it contains the flag --{secret}", exitCode);

        try
        {
            return flag.Apply(options, value);
        }
        catch (FormatException e)
        {
            throw new FlagException($"invalid value \"{(flag.IsSecret ? Redaction.Mask : value)}\" for {source}: {e.Message}", exitCode);
        }
    }
}
