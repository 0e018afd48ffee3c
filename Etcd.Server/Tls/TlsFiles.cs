using System.Collections.Concurrent;
using System.Net.Security;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Server.Tls.Trust;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tls;

/// <summary>A member's certificate files. Its ports, its dialer and its metrics share them, so each is parsed once. Thread-safe.</summary>
/// <param name="log">Gets a warning when a reload fails.</param>
internal sealed class TlsFiles(ILogger log)
{
    private readonly ConcurrentDictionary<(string Cert, string Key), ReloadingPemValue<SslStreamCertificateContext>> _identities = new();
    private readonly ConcurrentDictionary<string, ReloadingPemValue<TrustAnchors>> _anchors = new();
    private readonly ConcurrentDictionary<Secret, JoinCertificates> _derived = new();
    private IssuingCa? _issuer;

    public static TlsFiles Of(ServerOptions options) => options.TlsFiles ?? new TlsFiles(NullLogger.Instance);

    /// <summary>The peer certificates of a member with a join secret; otherwise null.</summary>
    public static JoinCertificates? Derived(ServerOptions options) => options.JoinSecret is { } secret
        ? Of(options)._derived.GetOrAdd(secret, _ => new JoinCertificates(secret, options.InitialAdvertisePeerUrls))
        : null;

    /// <summary>Null unless the member issues its own certificate for clients.</summary>
    public IssuingCa? Issuer(ServerOptions options) =>
        options.HasIssuingCa ? LazyInitializer.EnsureInitialized(ref _issuer, () => new IssuingCa(options, TimeProvider.System, log)) : null;

    public ReloadingPemValue<SslStreamCertificateContext> Identity(string certFile, string keyFile) =>
        _identities.GetOrAdd((certFile, keyFile), _ => PemFiles.Identity(certFile, keyFile, e => TlsLogMessages.NotReloaded(log, certFile, e.Message)));

    public ReloadingPemValue<TrustAnchors> Anchors(string caFile) =>
        _anchors.GetOrAdd(caFile, _ => PemFiles.Anchors(caFile, e => TlsLogMessages.NotReloaded(log, caFile, e.Message)));
}
