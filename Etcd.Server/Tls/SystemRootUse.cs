using Etcd.Server.Hosting.Flags;

namespace Etcd.Server.Tls;

/// <summary>Decides whether a member may call <see cref="Trust.SystemRoots.Skip"/>.</summary>
internal static class SystemRootUse
{
    /// <summary>Whether the member uses TLS, and nothing in its settings relies on the system's roots.</summary>
    public static bool CanSkip(ServerOptions options, IReadOnlyDictionary<string, string> environment)
    {
        bool hasTls = options.CertFile.Length > 0 || options.PeerCertFile.Length > 0 || options.AutoTls || options.PeerAutoTls || options.HasIssuingCa
            || options.JoinSecret is not null;
        bool needsRoots = (options.ClientCertAuth && options.TrustedCaFile.Length == 0)
            || (options.PeerCertFile.Length > 0 && options.PeerTrustedCaFile.Length == 0)
            || (options.Discovery.Endpoints.Count > 0 && options.Discovery.CaFile.Length == 0)
            || options.Archive.IsS3
            || options.AuthIssuers.Length > 0
            || environment.Any(v => v.Key.StartsWith("OTEL_", StringComparison.OrdinalIgnoreCase)
                && v.Value.Contains("https:", StringComparison.OrdinalIgnoreCase));
        return hasTls && !needsRoots;
    }
}
