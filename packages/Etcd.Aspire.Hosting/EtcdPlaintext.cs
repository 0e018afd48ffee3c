namespace Aspire.Hosting;

/// <summary>
/// Whether a cluster with TLS still serves plaintext. Move one that has plaintext clients through <see cref="Preferred"/> and
/// <see cref="Allowed"/>, one deployment each.
/// </summary>
public enum EtcdPlaintext
{
    /// <summary>Members require TLS.</summary>
    Refused,

    /// <summary>Members serve both protocols, and services get TLS connection strings.</summary>
    Allowed,

    /// <summary>Members serve both protocols, and services keep their plaintext connection strings.</summary>
    Preferred,
}
