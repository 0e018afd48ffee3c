namespace Etcd.CommandLine.Parsing;

/// <summary>No command has this name. The program reports that, suggests similar commands, and exits with 1.</summary>
internal sealed class UnknownCommandException(string message) : Exception(message);
