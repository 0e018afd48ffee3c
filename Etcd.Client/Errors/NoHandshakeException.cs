namespace Etcd.Client;

/// <summary>A connection failed before the server responded on it, so it carried no request. Users see this exception only as a cause.</summary>
internal sealed class NoHandshakeException : IOException
{
    /// <summary>The message when a connection ends before the server has said anything.</summary>
    public const string Closed = "It accepted the connection and closed it.";

    /// <summary>
    /// Appended to the message when a TLS connection just ends: a .NET server on Linux sends no alert when it refuses a certificate
    /// (dotnet/runtime#18837).
    /// </summary>
    public const string CertificateHint = " If it rejects this client's certificate or requires one, its log says why.";

    public NoHandshakeException(string message, Exception? cause = null)
        : base(message, cause)
    {
    }

    /// <summary>Whether the client rejected the server's certificate.</summary>
    public bool IsUntrustedCertificate { get; init; }
}
