using System.Text;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Snapshots.OfflineRestore;

/// <summary>
/// <c>Etcd.Server snapshot restore FILE --data-dir ...</c>, like <c>etcdutl snapshot restore</c>, and <see cref="ExportCommand"/>. Exit codes
/// are etcdutl's: 0; 1 for failures; 128 for conflicting arguments.
/// </summary>
internal static class RestoreCommand
{
    private const int Failure = 1;
    private const int BadArguments = 128;

    /// <summary>Whether a command line invokes this command.</summary>
    /// <param name="arguments">The command line.</param>
    public static bool Matches(IReadOnlyList<string> arguments) => arguments is ["snapshot", ..];

    /// <summary>Runs the command.</summary>
    /// <param name="arguments">The command line.</param>
    /// <param name="files">The file system.</param>
    /// <param name="log">Receives progress messages.</param>
    /// <returns>The exit code.</returns>
    public static int Run(IReadOnlyList<string> arguments, IFileSystem files, ILogger log)
    {
        if (arguments.Any(a => a is "--help" or "-help" or "-h" or "--h"))
        {
            Console.Write(Help());
            return 0;
        }

        if (arguments is not ["snapshot", "restore" or "export", ..])
        {
            return End($"unknown command \"{string.Join(' ', arguments.Take(2).Select(Redaction.OfUnknown))}\"; "
                + "use snapshot restore or snapshot export", Failure);
        }

        try
        {
            if (arguments[1] == "export")
            {
                (string file, ExportOptions export) = Parse(arguments, ExportOptions.Flags, new());
                ExportCommand.Run(file, export, files, Console.WriteLine);
                return 0;
            }

            (string snapshot, RestoreOptions options) = Parse(arguments, RestoreOptions.Flags, new());
            if ((options.BumpRevision > 0) != options.MarkCompacted)
                throw new FlagException("--mark-compacted required if --revision-bump > 0", BadArguments);

            SnapshotRestore.Run(options with { File = snapshot }, files, log);
            return 0;
        }
        catch (FlagException e)
        {
            return End(e.Message, e.ExitCode);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or FormatException or UnauthorizedAccessException)
        {
            return End(e.Message, Failure);
        }
    }

    private static (string File, T Options) Parse<T>(IReadOnlyList<string> arguments, IReadOnlyList<Flag<T>> flags, T defaults)
    {
        var words = new List<string>();
        T options = new FlagSet<T>(flags).Parse(defaults, [.. arguments.Skip(2)], new Dictionary<string, string>(), words).Options;
        return words is [var file]
            ? (file, options)
            : throw new FlagException($"snapshot {arguments[1]} requires exactly one argument", BadArguments);
    }

    private static int End(string message, int exitCode)
    {
        Console.Error.WriteLine("Error: " + message);
        return exitCode;
    }

    private static string Help()
    {
        var help = new StringBuilder($"Usage: {ProgramName.Server} snapshot restore FILE --data-dir DIR [flags]\n\n");
        help.Append("Creates the data directory for a member of a new cluster from a snapshot of this server or of etcd.\n\n");
        Append(help, RestoreOptions.Flags);
        help.Append($"\nUsage: {ProgramName.Server} snapshot export FILE --data-dir DIR [flags]\n\n");
        help.Append("Exports all intact data of a stopped member to a snapshot, and lists what is corrupt.\n\n");
        Append(help, ExportOptions.Flags);
        return help.ToString();
    }

    private static void Append<T>(StringBuilder help, IEnumerable<Flag<T>> flags)
    {
        foreach (Flag<T> flag in flags)
            help.Append("  --").Append(flag.Name).Append(" '").Append(flag.Default).Append("'\n    ").Append(flag.Help).Append('\n');
    }
}
