using System.Globalization;
using System.Text;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>The options of <see cref="RecoverCommand"/>.</summary>
internal sealed record RecoverOptions
{
    private static readonly Flag<RecoverOptions>[] Flags =
    [
        new("gone", "", "Names of the members that do not respond and are down for good, separated by commas.",
            (o, v) => o with { Gone = [.. o.Gone, .. v.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)] }),
        new("yes", "false", "Recover. Without it, only show what would happen.", (o, v) => o with { IsConfirmed = FlagValues.Bool(v) }, IsBool: true),
        new("timeline", "", "The archive's timeline to use, if the archive has several histories.", (o, v) => o with { Timeline = v }),
        new("to", "", "The revision to restore, if the end of the archive is corrupt.", (o, v) => o with { To = Revision(v) }),
        new("keep", "", "The member whose data to keep, whatever its state. This loses writes that only other members or the archive have.",
            (o, v) => o with { Keep = v.Length > 0 ? v : throw new FormatException("it must be a member's name") }),
        new("keep-archive", "false", "Keep the archive's data. This loses writes that only members have.",
            (o, v) => o with { KeepsArchive = FlagValues.Bool(v) }, IsBool: true),
        new("without-archive", "false", "Compare only the members. This loses writes that only the archive has.",
            (o, v) => o with { WithoutArchive = FlagValues.Bool(v) }, IsBool: true),
    ];

    public IReadOnlyList<string> Gone { get; init; } = [];

    public bool IsConfirmed { get; init; }

    /// <summary>The timeline to restore; empty to let the command find it.</summary>
    public string Timeline { get; init; } = "";

    /// <summary>The revision to restore; zero for the newest data.</summary>
    public long To { get; init; }

    public bool WithoutArchive { get; init; }

    /// <summary>The name of the member whose data the operator has chosen; empty if there is no such choice.</summary>
    public string Keep { get; init; } = "";

    public bool KeepsArchive { get; init; }

    /// <summary>
    /// Whether the archive is excluded as a source. It is still read if possible, to detect a writer and to report what is lost.
    /// </summary>
    public bool ExcludesArchive => WithoutArchive || Keep.Length > 0;

    /// <summary>Parses the command's flags, and those of a member after <c>--</c>.</summary>
    /// <exception cref="FlagException">They are invalid.</exception>
    public static (RecoverOptions Own, ServerOptions Member) Parse(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        RecoverOptions own = new FlagSet<RecoverOptions>(Flags)
            .Parse(new(), [.. arguments.TakeWhile(static a => a != "--")], new Dictionary<string, string>()).Options;
        string[] flags = arguments.Contains("--") ? [.. arguments.SkipWhile(static a => a != "--").Skip(1)] : FlagsOfContainer();
        ServerOptions member = ServerFlags.Parse(flags, environment).Options;
        if (!member.AutoBootstrap)
        {
            throw new FlagException(
                "recover needs the flags of a member with --auto-bootstrap. "
                + "Run it in a member's container, or pass that member's flags after \"--\". "
                + "Other clusters recover with --force-new-cluster");
        }

        return (own.Timeline.Length > 0 || own.To != 0 || own.KeepsArchive) && (own.ExcludesArchive || member.Archive.Name.Length == 0)
            ? throw new FlagException(
                "--timeline, --to and --keep-archive need an archive, and cannot be combined with --keep or --without-archive", 2)
            : (own, member);
    }

    public static string Help() => $"""
        Usage: {ProgramName.Server} recover [flags] [-- flags of a member]

        Recovers a cluster with --auto-bootstrap that has lost its quorum for good. Compares the running members and the archive, and
        continues from the newest data. In a member's container, it finds that member's flags by itself.

        {string.Concat(Flags.Select(static f => $"  --{f.Name}\n    {f.Help}\n"))}
        Exit codes: 0 if recovered, 1 if refused, failed or not confirmed, 2 for an invalid flag.

        """;

    /// <summary>A command in a container inherits the server's environment, but not its arguments. The server is process 1 there.</summary>
    private static string[] FlagsOfContainer()
    {
        try
        {
            if (!OperatingSystem.IsLinux() || Environment.ProcessId == 1 || new FileInfo("/proc/1/exe").LinkTarget != Environment.ProcessPath)
                return [];

            // The program may be "dotnet Etcd.Server.dll".
            return [.. Encoding.UTF8.GetString(File.ReadAllBytes("/proc/1/cmdline")).Split('\0')[..^1].SkipWhile(static a => !a.StartsWith('-'))];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static long Revision(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long revision) && revision > 0
            ? revision
            : throw new FormatException("it must be a revision");
}
