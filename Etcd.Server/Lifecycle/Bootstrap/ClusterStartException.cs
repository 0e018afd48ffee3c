namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>A member without data cannot start with the given flags. The message explains it to the operator.</summary>
/// <param name="message">The explanation, in etcd's words where etcd has some.</param>
/// <param name="inner">The cause, if any.</param>
internal sealed class ClusterStartException(string message, Exception? inner = null) : Exception(message, inner);
