namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>A recovery is refused or has failed, and has changed nothing. The message says what to do.</summary>
internal sealed class RecoveryException(string message, Exception? inner = null) : IOException(message, inner);
