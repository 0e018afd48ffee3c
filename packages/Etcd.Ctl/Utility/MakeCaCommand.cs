using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Etcd.CommandLine.Commands;
using Etcd.Server.Tls;

namespace Etcd.Ctl.Utility;

/// <summary><c>make-ca</c>: a CA for the server's --issuing-ca. etcd's own etcdctl has no such command.</summary>
internal sealed class MakeCaCommand()
    : ConsoleCommand("make-ca", "Prints a new CA from which members issue their certificates", CommandGroups.Utility)
{
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";

    public override string Details => """
        Prints a new CA from which members issue their certificates. It is valid for ten years. The command needs no cluster.

        ETCD_ISSUING_CA has the private key: give it only to the members.
        ETCDCTL_CACERT_DATA is public: give it to etcdctl, and to applications as CaData in their connection strings.

          etcdctl make-ca > ca.env
        """;

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(0);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        string subject = IssuingCaSubject.Prefix + RandomNumberGenerator.GetHexString(8, lowercase: true);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLengthConstraint: 0));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        // It cannot vouch for a client, even where it is trusted for that by mistake.
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(ServerAuthentication)], critical: false));
        // Backdated for clients whose clocks are behind.
        using X509Certificate2 authority = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(10));
        Print("ETCD_ISSUING_CA", $"{authority.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
        Print("ETCDCTL_CACERT_DATA", authority.ExportCertificatePem());
        return Task.CompletedTask;

        void Print(string variable, string pem) =>
            call.Terminal.Output.WriteLine($"{variable}={Convert.ToBase64String(Encoding.ASCII.GetBytes(pem + "\n"))}");
    }
}
