using System.Security.Cryptography.X509Certificates;

namespace Aspire.Hosting.Connections;

/// <summary>
/// Makes the resources that reference a cluster trust its CA, through Aspire's own mechanism (OpenSSL's variables and the like).
/// </summary>
internal static class CaTrust
{
    public static void Add(IDistributedApplicationBuilder builder, EtcdClusterResource cluster, ClusterCertificates certificates)
    {
        // Not a resource of the application: it would only be another line in the dashboard.
        var authority = new CertificateAuthorityCollection($"{cluster.Name}-ca");
        builder.CreateResourceBuilder(authority).WithCertificate(X509CertificateLoader.LoadCertificateFromFile(certificates.CaFile));
        foreach (IResource user in builder.ClientsOf(cluster))
        {
            if (!user.TryGetLastAnnotation(out CertificateAuthorityCollectionAnnotation? trusted))
                user.Annotations.Add(trusted = new CertificateAuthorityCollectionAnnotation());

            trusted.CertificateAuthorityCollections.Add(authority);
        }
    }
}
