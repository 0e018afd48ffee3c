namespace Etcd.CommandLine.Parsing;

/// <summary>The command line is invalid. The program prints the reason and the command's usage, and exits with 1.</summary>
/// <param name="message">The reason.</param>
public sealed class UsageException(string message) : Exception(message);
