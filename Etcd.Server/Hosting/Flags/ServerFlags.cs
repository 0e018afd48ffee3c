using System.Globalization;
using System.Text;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting.Flags;

/// <summary>
/// The server's flags: all those of etcd 3.4 to 3.7, so that their command lines, environments and configuration files work here, and some additional
/// ones. The log lists flags that have no effect; unknown flags are rejected.
/// </summary>
internal static class ServerFlags
{
    // The first parse of the command line ignores the environment.
    private static readonly Dictionary<string, string> Nothing = [];

    // Environment variables are applied in this order, so that current flags override legacy ones.
    public static IReadOnlyList<Flag<ServerOptions>> All { get; } = [.. LegacyFlags.All, .. SupportedFlags.All, .. IgnoredFlags.All];

    public static FlagSet<ServerOptions> Flags { get; } = new(All);

    /// <summary>Parses the flags, and checks those that depend on each other.</summary>
    /// <param name="arguments">The command line.</param>
    /// <param name="environment">The environment.</param>
    /// <exception cref="FlagException">The flags are invalid.</exception>
    public static FlagSet<ServerOptions>.Result Parse(
        IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        if (arguments is ["gateway" or "grpc-proxy", ..])
            throw new FlagException($"this server has no {arguments[0]}; use etcd's own, which works with this server");

        // With a configuration file, the environment is ignored, so an invalid variable must not matter.
        FlagSet<ServerOptions>.Result given = Flags.Parse(new ServerOptions(), arguments, Nothing);
        if (given.Options.ShowsVersion)
            return given;

        string file = given.Options.ConfigFile.Length > 0 ? given.Options.ConfigFile : environment.GetValueOrDefault("ETCD_CONFIG_FILE", "");
        FlagSet<ServerOptions>.Result result =
            file.Length > 0 ? FromFile(file, given.Set, environment) : Flags.Parse(new ServerOptions(), arguments, environment);
        ServerOptions options = FlagChecks.Check(result.Options, result.Set, file.Length > 0 ? new HashSet<string>() : given.Set);
        options = BootstrapFlags.Load(options, environment);
        return result with { Options = options, Warnings = [.. result.Warnings, .. Unrecognized(file.Length > 0 ? Nothing : environment, options)] };
    }

    public static string Help()
    {
        string program = ProgramName.Server;
        var text = new StringBuilder($"""
            Usage:

              {program} [flags]
                Start a member.

              {program} --version
                Print the version.

              {program} probe URL
                Exit with 0 if a health endpoint, such as http://127.0.0.1:2379/readyz, reports success.

              {program} recover
                Recover a cluster with --auto-bootstrap that has lost its quorum. See recover --help.

              {program} snapshot restore FILE --data-dir DIR
                Create a data directory from a snapshot.

              {program} snapshot export FILE --data-dir DIR
                Save the data of a stopped member to a snapshot.

              {program} snapshot --help
                List the flags of the snapshot commands.

            Flags:


            """);
        Describe(text, SupportedFlags.All);
        text.Append("\nFlags of etcd that are accepted but have no effect here:\n\n");
        Describe(text, IgnoredFlags.All);
        return text
            .Append("\nFlags of older etcd versions are accepted too, such as --experimental-corrupt-check-time for --corrupt-check-time.\n")
            .Append("Each flag can also be set by an environment variable, such as ETCD_LISTEN_CLIENT_URLS for --listen-client-urls.\n")
            .ToString();
    }

    private static IEnumerable<string> Unrecognized(IReadOnlyDictionary<string, string> environment, ServerOptions options) => environment.Keys
        .Where(static name => name.StartsWith("ETCD_", StringComparison.Ordinal) && name is not ("ETCD_VERIFY" or "ETCD_UNSUPPORTED_ARCH"))
        .Except(All.Where(static flag => !flag.IsArgumentOnly).Select(static flag => flag.EnvironmentVariable))
        .Except((options.ManagedUsers ?? []).SelectMany(static user => ManagedUserFlag.VariablesOf(user.Name)))
        .Order(StringComparer.Ordinal)
        .Select(static name => $"unrecognized environment variable {name}");

    private static void Describe(StringBuilder text, IEnumerable<Flag<ServerOptions>> flags)
    {
        foreach (Flag<ServerOptions> flag in flags)
            text.Append(CultureInfo.InvariantCulture, $"  --{flag.Name} '{flag.Default}'\n    {flag.Help}\n");
    }

    private static FlagSet<ServerOptions>.Result FromFile(
        string path, IReadOnlySet<string> given, IReadOnlyDictionary<string, string> environment)
    {
        (string Name, string Value)[] settings = [.. ConfigFile.Read(path)];
        string[] idle = [.. settings.Select(s => s.Name).Where(ConfigFile.IgnoredKeys.Contains)];
        settings = [.. settings.Where(s => !idle.Contains(s.Name))];
        string[] unknown = [.. settings.Select(s => s.Name).Where(n => n == "config-file" || !All.Any(f => f.Name == n && !f.IsArgumentOnly))];
        if (unknown.Length > 0)
            throw new FlagException($"{path} has unknown settings: {string.Join(", ", unknown.Select(Redaction.OfUnknown))}");

        FlagSet<ServerOptions>.Result read = Flags.Parse(
            new ServerOptions { ConfigFile = path, WithoutEffect = idle }, [.. settings.Select(s => $"--{s.Name}={AsFlag(s.Name, s.Value)}")], Nothing);
        string[] ignored = [.. All
            .Where(f => f.Name != "config-file" && (given.Contains(f.Name) || environment.GetValueOrDefault(f.EnvironmentVariable, "").Length > 0))
            .Select(f => f.Name)];
        return ignored.Length == 0 ? read : read with
        {
            Warnings = [.. read.Warnings, $"settings are read from {path}; these flags and their environment variables are ignored: {string.Join(", ", ignored)}"],
        };
    }

    /// <summary>
    /// Converts a YAML value to a flag value. YAML has more words for true and false, and etcd writes a duration as a number of nanoseconds.
    /// </summary>
    private static string AsFlag(string name, string value)
    {
        Flag<ServerOptions> flag = All.First(f => f.Name == name);
        if (flag.IsBool)
            return value.ToLowerInvariant() switch { "yes" or "on" => "true", "no" or "off" => "false", _ => value };

        bool isTime = flag.Default.Length > 1 && char.IsAsciiDigit(flag.Default[0]) && char.IsAsciiLetter(flag.Default[^1]);
        return isTime && value.All(char.IsAsciiDigit) ? value + "ns" : value;
    }
}
