using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Etcd.TestKit.Certificates;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;

namespace Etcd.Server.Tests.Tls;

/// <summary>Goal: what a running member does with its own certificate files.</summary>
public sealed class OwnCertificateTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly IssuedCertificate _ca = CertificateShapes.Ca(CertificateShapes.Ca(null));

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_certificate_for_any_usage_is_served_and_its_URLs_are_not_fetched()
    {
        using var issuer = new TcpListener(IPAddress.Loopback, 0);
        issuer.Start();
        string[] urls = [$"http://{issuer.LocalEndpoint}/ca"];
        await using InProcessMember member = await StartAsync(
            "https", CertificateShapes.Leaf(_ca, CertificateShapes.AnyUsage, new X509AuthorityInformationAccessExtension(urls, urls)));

        Assert.True(await CertificateShapes.Under(_ca).CallAsync(member.Url, Cancel));
        Assert.False(issuer.Pending());
    }

    [Fact]
    public async Task A_replaced_CA_file_applies_to_the_next_client()
    {
        await using InProcessMember member = await StartAsync("https", CertificateShapes.Leaf(_ca));
        (CertificateShape old, CertificateShape next) = (CertificateShapes.Under(_ca), CertificateShapes.All["pinned"]);
        Assert.Equal((true, false), (await old.CallAsync(member.Url, Cancel), await next.CallAsync(member.Url, Cancel)));

        _folder.Write("ca", next.TrustedPem);

        Assert.Equal((false, true), (await old.CallAsync(member.Url, Cancel), await next.CallAsync(member.Url, Cancel)));
    }

    [Fact]
    public async Task The_expiry_metric_follows_renewals_and_shows_a_failed_one()
    {
        (IssuedCertificate first, IssuedCertificate next) = (IssuedCertificate.By(_ca, [], fromDays: 0), IssuedCertificate.By(_ca, [], fromDays: 5));
        await using InProcessMember member = await StartAsync("http", first);
        Assert.Equal(Expiry(first), await ReadAsync("cert-file"));
        Assert.Equal(Expiry(_ca), await ReadAsync("trusted-ca-file"));

        _folder.Write("cert", next.Pem);
        Assert.Equal(0, await ReadAsync("cert-file"));
        _folder.Write("key", next.Key.ExportPkcs8PrivateKeyPem());
        Assert.Equal(Expiry(next), await ReadAsync("cert-file"));
        _folder.Write("cert", next.Pem + _ca.Pem);
        Assert.Equal(Expiry(_ca), await ReadAsync("cert-file"));

        static double Expiry(IssuedCertificate issuedCertificate) => new DateTimeOffset(issuedCertificate.Certificate.NotAfter).ToUnixTimeSeconds();

        async Task<double> ReadAsync(string flag)
        {
            using var http = new HttpClient();
            string page = await http.GetStringAsync(new Uri(member.Url + "/metrics"), Cancel);
            string value = page.Split($"etcd_server_certificate_expiry_timestamp_seconds{{flag=\"{flag}\"}} ")[1].Split('\n')[0];
            return double.Parse(value, CultureInfo.InvariantCulture);
        }
    }

    private Task<InProcessMember> StartAsync(string scheme, IssuedCertificate own) => InProcessMember.StartAsync($"{scheme}://127.0.0.1:0", options => options with
    {
        CertFile = _folder.Write("cert", own.Pem),
        KeyFile = _folder.Write("key", own.Key.ExportPkcs8PrivateKeyPem()),
        TrustedCaFile = _folder.Write("ca", _ca.Pem),
    });
}
