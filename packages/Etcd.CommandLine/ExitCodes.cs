namespace Etcd.CommandLine;

/// <summary>The exit codes of etcd's tools (pkg/cobrautl). Scripts tell failures apart by them.</summary>
public static class ExitCodes
{
    /// <summary>The command succeeded.</summary>
    public const int Success = 0;

    /// <summary>The command failed, or the command line is invalid.</summary>
    public const int Error = 1;

    /// <summary>The connection failed; also any failure of some commands, such as <c>lease list</c>.</summary>
    public const int BadConnection = 2;

    /// <summary>A line of stdin is not what the command expects.</summary>
    public const int InvalidInput = 3;

    /// <summary>An option has a value that is not supported, such as a format.</summary>
    public const int BadFeature = 4;

    /// <summary>The command ended early: it was interrupted, a snapshot could not be saved, or the server cancelled a watch.</summary>
    public const int Interrupted = 5;

    /// <summary>A file cannot be read or written.</summary>
    public const int Io = 6;

    /// <summary>The arguments are too few, too many, or contradict each other.</summary>
    public const int BadArguments = 128;

    /// <summary>
    /// stdout was closed by its reader, as in <c>watch | head</c>. Shells report this code for a program that SIGPIPE has killed.
    /// </summary>
    public const int NoReader = 141;
}
