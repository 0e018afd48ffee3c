using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Tls.Trust;

namespace Etcd.Client;

/// <summary>
/// TLS options for https endpoints. Files are in PEM format. Changed files are read again, so new connections use renewed certificates without a
/// restart.
/// </summary>
/// <example>
/// <code>
/// var options = new EtcdClientOptions
/// {
///     Endpoints = { "https://etcd-0:2379" },
///     Tls = new EtcdTlsOptions { CaFile = "ca.pem", CertFile = "client.pem", KeyFile = "client-key.pem" },
/// };
/// </code>
/// </example>
public sealed class EtcdTlsOptions
{
    /// <summary>A file with the certificates to trust (roots, intermediates or the servers' own); null (the default) for the system's.</summary>
    public string? CaFile { get; set; }

    /// <summary>
    /// Certificates to trust instead of the system's, besides those of <see cref="CaFile"/>: a PEM file in base64, or several separated by commas.
    /// </summary>
    public string? CaData { get; set; }

    /// <summary>A file with the client's certificate, followed by any intermediates. Requires <see cref="KeyFile"/>.</summary>
    public string? CertFile { get; set; }

    /// <summary>A file with the private key of <see cref="CertFile"/>, unencrypted.</summary>
    public string? KeyFile { get; set; }

    /// <summary>The client's certificate with its private key, instead of files. On Windows, the key must not be ephemeral.</summary>
    public X509Certificate2? ClientCertificate { get; set; }

    /// <summary>The host name to expect in the servers' certificates; null (the default) for each endpoint's host.</summary>
    public string? ServerName { get; set; }

    /// <summary>
    /// Whether to accept any server certificate. False by default. Insecure: anyone on the network path can then read and change everything. For
    /// experiments only.
    /// </summary>
    public bool SkipServerVerification { get; set; }

    internal EtcdTlsOptions Copy() => (EtcdTlsOptions)MemberwiseClone();

    internal void Check(List<string> problems)
    {
        if (CertFile is null != KeyFile is null)
            problems.Add("Set both Tls.CertFile and Tls.KeyFile, or neither.");
        if (CertFile is not null && ClientCertificate is not null)
            problems.Add("Tls.ClientCertificate and Tls.CertFile are both set; the client uses one of them.");
        if (ClientCertificate is { HasPrivateKey: false })
            problems.Add("Tls.ClientCertificate has no private key.");
        CheckFile(CaFile, "CaFile", problems);
        CheckFile(CertFile, "CertFile", problems);
        CheckFile(KeyFile, "KeyFile", problems);
        try
        {
            _ = PemFiles.Inline(CaData, "Tls.CaData");
        }
        catch (CryptographicException e)
        {
            problems.Add(e.Message.TrimEnd('.') + ".");
        }
    }

    private static void CheckFile(string? file, string name, List<string> problems)
    {
        if (file is not null && !File.Exists(file))
            problems.Add(PemFiles.IsContent(file) ? $"Tls.{name} is the content of a PEM file, not a path." : $"Tls.{name} '{file}' does not exist.");
    }
}
