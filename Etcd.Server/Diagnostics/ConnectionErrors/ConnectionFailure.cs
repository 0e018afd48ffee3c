namespace Etcd.Server.Diagnostics.ConnectionErrors;

/// <summary>A connection that could not be opened or was lost. The message gives the reason in etcd's words.</summary>
/// <param name="cause">The reason.</param>
/// <param name="inner">The underlying exception.</param>
internal sealed class ConnectionFailure(string cause, Exception? inner = null) : IOException(cause, inner);
