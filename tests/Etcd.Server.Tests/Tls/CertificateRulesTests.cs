using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Tls;
using Etcd.TestKit.Certificates;
using Etcd.TestKit.Processes;

namespace Etcd.Server.Tests.Tls;

/// <summary>What a certificate must be besides verified.</summary>
public sealed class CertificateRulesTests : IDisposable
{
    private readonly TestCa _authority = new();

    public void Dispose() => _authority.Dispose();

    [Theory]
    [InlineData("", "", true)]
    [InlineData("member", "", true)]
    [InlineData("other,member", "", true)]
    [InlineData("Member", "", false)]
    [InlineData("memb", "", false)]
    [InlineData("", "a.test", true)]
    [InlineData("", "x.b.test", true)]
    [InlineData("", "b.test", false)]
    [InlineData("", "127.0.0.1", true)]
    [InlineData("", "127.0.0.2", false)]
    [InlineData("", "member", false)]
    public void Certificate_is_accepted_only_with_an_allowed_name(string names, string hosts, bool expected)
    {
        TestCertificate certificate = _authority.Issue("member", ["127.0.0.1"], ["a.test", "*.b.test"]);
        var rules = new CertificateRules(Words(names), Words(hosts), "");
        Assert.Equal(expected, rules.AllowName(certificate.Certificate));
    }

    [Fact]
    public void Certificate_on_the_CRL_is_rejected_even_if_only_sent_in_the_chain()
    {
        TestCertificate revoked = _authority.Issue("revoked");
        TestCertificate good = _authority.Issue("good");
        string list = _authority.Revoke(_authority.Issue("another"), revoked);
        var rules = new CertificateRules([], [], list);
        Assert.NotNull(rules.FindRevoked([revoked.Certificate]));
        Assert.NotNull(rules.FindRevoked([good.Certificate, revoked.Certificate]));
        Assert.Null(rules.FindRevoked([good.Certificate]));

        // It is read anew for each connection; one that cannot be read lets nobody in.
        File.Copy(_authority.Revoke(good), list, overwrite: true);
        Assert.NotNull(rules.FindRevoked([good.Certificate]));
        Assert.Null(rules.FindRevoked([revoked.Certificate]));
        File.WriteAllText(list, "no list");
        Assert.NotNull(rules.FindRevoked([revoked.Certificate]));
        File.Delete(list);
        Assert.NotNull(rules.FindRevoked([revoked.Certificate]));
        Assert.Null(new CertificateRules([], [], "").FindRevoked([revoked.Certificate]));
    }

    [Fact]
    public void Every_list_of_a_PEM_file_applies_and_a_truncated_one_refuses_everyone()
    {
        TestCertificate[] all = [_authority.Issue("first"), _authority.Issue("second"), _authority.Issue("good")];
        string pem = string.Concat(all[..2].Select(c => PemEncoding.WriteString("X509 CRL", File.ReadAllBytes(_authority.Revoke(c))) + "\r\n"));
        using var folder = new TempFolder();
        var rules = new CertificateRules([], [], folder.Write("crl", pem));

        Assert.Equal([false, false, true], all.Select(c => rules.FindRevoked([c.Certificate]) is null));
        folder.Write("crl", pem[..^40]);
        Assert.NotNull(rules.FindRevoked([all[2].Certificate]));
    }

    [Fact]
    public void An_intermediate_that_was_not_sent_is_revoked_only_by_its_own_issuer()
    {
        IssuedCertificate root = CertificateShapes.Ca(null);
        (IssuedCertificate revoked, IssuedCertificate sameSerial) = (CertificateShapes.Ca(root), CertificateShapes.Ca(null));
        var list = new CertificateRevocationListBuilder();
        list.AddEntry(revoked.Certificate);
        byte[] der = list.Build(root.Certificate.CopyWithPrivateKey(root.Key), 1, root.Certificate.NotAfter, HashAlgorithmName.SHA256);
        using var folder = new TempFolder();
        var rules = new CertificateRules([], [], folder.Write("crl", PemEncoding.WriteString("X509 CRL", der)));

        Assert.NotNull(rules.FindRevoked([], revoked.Certificate));
        Assert.Null(rules.FindRevoked([], sameSerial.Certificate));
    }

    private static string[] Words(string text) => text.Split(',', StringSplitOptions.RemoveEmptyEntries);
}
