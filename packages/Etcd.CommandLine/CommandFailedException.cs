namespace Etcd.CommandLine;

/// <summary>Ends a command: the program writes <c>Error: MESSAGE</c> to stderr and exits with the code.</summary>
public sealed class CommandFailedException : Exception
{
    /// <summary>Creates a failure.</summary>
    /// <param name="exitCode">One of <see cref="ExitCodes"/>, or the exit code of a child program.</param>
    /// <param name="message">The cause.</param>
    /// <param name="innerException">The underlying exception.</param>
    public CommandFailedException(int exitCode, string message, Exception? innerException = null)
        : base(message, innerException) => ExitCode = exitCode;

    /// <summary>Creates a failure that the command has already reported, so the program only exits.</summary>
    /// <param name="exitCode">One of <see cref="ExitCodes"/>.</param>
    public CommandFailedException(int exitCode)
        : base($"The command has ended with {exitCode}.") => (ExitCode, IsTold) = (exitCode, true);

    /// <summary>The exit code of the program.</summary>
    public int ExitCode { get; }

    internal bool IsTold { get; }
}
