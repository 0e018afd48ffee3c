using System.Globalization;

namespace AppHost.Arguments;

/// <summary>
/// The AppHost's command line. It rejects unknown arguments, except host configuration (<c>Section:Key=value</c>), which it passes on.
/// </summary>
internal sealed record AppHostArguments
{
    public const int DefaultMembers = 3;
    public const string DefaultCluster = "etcd";

    private const int PortMax = 65535;

    /// <summary>The number of members.</summary>
    public int Members { get; private init; } = DefaultMembers;

    /// <summary>The first of the members' ports, two per member; null for etcd's usual ports.</summary>
    public int? PortBase { get; private init; }

    /// <summary>The name of the cluster and of its data directory.</summary>
    public string Cluster { get; private init; } = DefaultCluster;

    /// <summary>Whether to delete the cluster's data before the start.</summary>
    public bool Fresh { get; private init; }

    /// <summary>Whether to start the samples too.</summary>
    public bool Samples { get; private init; } = true;

    public string[] HostArguments { get; private init; } = [];

    /// <summary>If set, print this and start nothing: the help text or an error.</summary>
    public ExitMessage? ExitMessage { get; private init; }

    public static AppHostArguments Parse(IReadOnlyList<string> args)
    {
        var parsed = new AppHostArguments();
        for (int i = 0; i < args.Count && parsed.ExitMessage is null; i++)
        {
            (string name, string? value) = Split(args[i]);
            parsed = name switch
            {
                "--help" or "-h" or "-?" => parsed with { ExitMessage = ExitMessage.Help },
                "--fresh" when value is null => parsed with { Fresh = true },
                "--no-samples" when value is null => parsed with { Samples = false },
                "--members" => parsed.WithMembers(value ?? Next(args, ref i)),
                "--port-base" => parsed.WithPortBase(value ?? Next(args, ref i)),
                "--cluster" => parsed.WithCluster(value ?? Next(args, ref i)),
                // Aspire's options for publishing.
                "--operation" or "--publisher" or "--step" or "--list-steps" or "--output-path" or "--environment" or "--log-level"
                    or "--include-exception-details" or "--clear-cache" or "--yes" => parsed.WithHostOption(name, value ?? Next(args, ref i)),
                _ when name.Contains(':', StringComparison.Ordinal) =>
                    parsed with { HostArguments = [.. parsed.HostArguments, args[i]] },
                // Errors quote no value, which may be a password.
                _ when !name.StartsWith('-') && parsed.HostArguments is [.., var last] && last == args[i - 1] =>
                    parsed.Refused($"unknown argument after '{Split(last).Name}'; write settings as Section:Key=value"),
                _ => parsed.Refused($"unknown argument '{name}{(value is null ? "" : "=***")}'"),
            };
        }

        return parsed.PortBase + (2 * parsed.Members) - 1 > PortMax && parsed.ExitMessage is null
            ? parsed.Refused($"--port-base {parsed.PortBase} is too high for {parsed.Members} members: the last port is {PortMax}")
            : parsed;
    }

    private static (string Name, string? Value) Split(string argument)
    {
        int at = argument.IndexOf('=', StringComparison.Ordinal);
        return at < 0 ? (argument, null) : (argument[..at], argument[(at + 1)..]);
    }

    private static string? Next(IReadOnlyList<string> args, ref int i) => i + 1 < args.Count ? args[++i] : null;

    private AppHostArguments WithHostOption(string name, string? value) =>
        value is null ? Refused($"{name} needs a value") : this with { HostArguments = [.. HostArguments, name, value] };

    private AppHostArguments WithMembers(string? value) => value switch
    {
        "1" or "3" or "5" => this with { Members = value[0] - '0' },
        _ => Refused($"--members takes 1, 3 or 5, not '{value}'"),
    };

    private AppHostArguments WithPortBase(string? value)
    {
        if (!int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int port) || port is < 1 or >= PortMax)
            return Refused($"--port-base must be a port from 1 to {PortMax - 1}, not '{value}'");

        return this with { PortBase = port };
    }

    private AppHostArguments WithCluster(string? value)
    {
        // The name is used as a folder name, in URLs and in flags.
        bool isName = !string.IsNullOrEmpty(value) && value.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');
        return isName
            ? this with { Cluster = value! }
            : Refused($"--cluster must be a name of letters, digits, '-' and '_', not '{value}'");
    }

    private AppHostArguments Refused(string reason) => this with { ExitMessage = ExitMessage.Refusal(reason) };
}
