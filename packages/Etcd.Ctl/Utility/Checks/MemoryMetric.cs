using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography;
using Etcd.Client;
using Etcd.Ctl.Connection;
using Etcd.Server.Tls.Trust;

namespace Etcd.Ctl.Utility.Checks;

/// <summary>The memory of the first endpoint's process, which its metrics tell.</summary>
/// <param name="settings">The endpoint, and the certificates of the connection.</param>
internal sealed class MemoryMetric(ConnectionSettings settings)
{
    private const string Name = "process_resident_memory_bytes";

    /// <summary>Reads it.</summary>
    /// <returns>The bytes; null with the reason if they cannot be read.</returns>
    public async Task<(double? Bytes, string Reason)> ReadAsync()
    {
        string address = settings.AddressOf(settings.Endpoints[0]);
        string url = (address.Contains("://", StringComparison.Ordinal) ? address : "http://" + address) + "/metrics";
        string metrics;
        try
        {
            var uri = new Uri(url);
            using var http = new HttpClient(new SocketsHttpHandler { SslOptions = OptionsOf(settings.Options.Tls ?? new(), uri.IdnHost) });
            metrics = await http.GetStringAsync(uri);
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException or UriFormatException or NotSupportedException
            or CryptographicException or IOException)
        {
            return (null, $"fetch error: {e.Message}");
        }

        string? line = metrics.Split('\n').FirstOrDefault(l => l.StartsWith(Name + " ", StringComparison.Ordinal));
        if (line is null)
            return (null, $"could not find: {Name}");
        return double.TryParse(line.AsSpan(Name.Length), NumberStyles.Float, CultureInfo.InvariantCulture, out double bytes)
            ? (bytes, "")
            : (null, $"parse error: {line}");
    }

    private static SslClientAuthenticationOptions OptionsOf(EtcdTlsOptions tls, string host)
    {
        SslClientAuthenticationOptions options = PemFiles.Anchors(tls.CaFile).Current.ForClient(tls.ServerName ?? host, tls.SkipServerVerification);
        if (tls is { CertFile: { } certFile, KeyFile: { } keyFile })
            options.ClientCertificateContext = PemFiles.Identity(certFile, keyFile).Current;

        return options;
    }
}
