using Etcd.Server.Diagnostics.ConnectionErrors;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>Collects the outcome of a client's TLS handshake. A feature of its connection; one thread at a time.</summary>
internal sealed class TlsHandshakeResult
{
    private static readonly AsyncLocal<TlsHandshakeResult?> Running = new();

    /// <summary>The handshake in the current async context; null once it is over.</summary>
    public static TlsHandshakeResult? Current
    {
        get => Running.Value;
        set => Running.Value = value;
    }

    /// <summary>Why this server rejected the client, if it did.</summary>
    public string? Refusal { get; set; }

    /// <summary>The exception of the TLS library.</summary>
    public Exception? Failure { get; set; }

    /// <summary>Whether the client was accepted.</summary>
    public bool IsPassed { get; set; }

    /// <summary>Why the client was not accepted.</summary>
    public string Reason => Refusal ?? (Failure is null ? "tls: the handshake failed" : ConnectionErrorText.OfHandshake(Failure));
}
