using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Client;
using Etcd.Server.Tls.Trust;

namespace Etcd.Ctl.Diagnosis.Survey;

/// <summary>Reads <c>/metrics</c> from a client endpoint. That needs neither a user nor a quorum.</summary>
internal static class MetricsReader
{
    private const int PageBytesMax = 64 * 1024 * 1024;

    /// <param name="endpoint">An endpoint as the client takes it.</param>
    /// <param name="options">The certificate files and the timeout.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <returns>The page or why there is none, and when the certificate that the server presented expires.</returns>
    public static async Task<(MetricsPage? Page, string? Failure, DateTimeOffset? Expiry)> ReadAsync(
        string endpoint, EtcdClientOptions options, CancellationToken cancellation)
    {
        DateTimeOffset? expiry = null;
        try
        {
            (Uri uri, string? socketPath) = AddressOf(endpoint);
            var handler = new SocketsHttpHandler
            {
                UseProxy = false,
                AllowAutoRedirect = false,
                SslOptions = OptionsOf(options.Tls ?? new(), uri.IdnHost),
                ConnectCallback = socketPath is null ? null : (_, stop) => ConnectAsync(socketPath, stop),
                PlaintextStreamFilter = (context, _) =>
                {
                    expiry = ((context.PlaintextStream as SslStream)?.RemoteCertificate as X509Certificate2)?.NotAfter;
                    return new(context.PlaintextStream);
                },
            };
            using var http = new HttpClient(handler) { Timeout = options.Timeout, MaxResponseContentBufferSize = PageBytesMax };
            return (new MetricsPage(await http.GetStringAsync(uri, cancellation)), null, expiry);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested
            && e is HttpRequestException or TaskCanceledException or UriFormatException or NotSupportedException or CryptographicException or IOException
                or UnauthorizedAccessException)
        {
            return (null, e is TaskCanceledException ? "timed out" : e.GetBaseException().Message, expiry);
        }
    }

    private static (Uri Uri, string? SocketPath) AddressOf(string endpoint) => endpoint.Split(':', 2) switch
    {
        [("unix" or "unixs") and var scheme, var path] => (
            new Uri(scheme == "unix" ? "http://localhost/metrics" : "https://localhost/metrics"),
            path.StartsWith("//", StringComparison.Ordinal) ? path[2..] : path),
        _ => (new Uri(new Uri(endpoint.Contains("://", StringComparison.Ordinal) ? endpoint : "http://" + endpoint), "/metrics"), null),
    };

    private static async ValueTask<Stream> ConnectAsync(string path, CancellationToken cancellation)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static SslClientAuthenticationOptions OptionsOf(EtcdTlsOptions tls, string host)
    {
        SslClientAuthenticationOptions options =
            PemFiles.Anchors(tls.CaFile, caData: tls.CaData).Current.ForClient(tls.ServerName ?? host, tls.SkipServerVerification);
        if (tls is { CertFile: { } certFile, KeyFile: { } keyFile })
            options.ClientCertificateContext = PemFiles.Identity(certFile, keyFile).Current;

        return options;
    }
}
