using System.Text;
using Etcd.TestKit.Certificates;

namespace Etcd.Client.Tests.Connections;

/// <summary>Goal: a connection string carries CAs, and a mistake in them fails before the first call.</summary>
public sealed class InlineCaTests
{
    private IssuedCertificate Ca { get; } = CertificateShapes.Ca(null);

    [Theory]
    [InlineData("Endpoints=http://a:1;CaData=x", "an http:// endpoint would not use TLS")]
    [InlineData("Endpoints=https://a:1,http://b:1;CaData=x", "an http:// endpoint would not use TLS")]
    [InlineData("Endpoints=https://a:1;CaFile=LS0tLS1CRUdJTiBD", "Tls.CaFile is the content of a PEM file")]
    public void A_misplaced_CA_is_refused(string connection, string problem) =>
        Assert.Contains(EtcdClientOptions.Parse(connection).FindProblems(), found => found.Contains(problem, StringComparison.Ordinal));

    [Fact]
    public void Padded_CAs_need_no_quotes_beside_a_raw_password()
    {
        string data = string.Join(',', Enumerable.Range(0, 3).Select(i => Encode(Ca.Pem + new string('\n', i))));

        var options = EtcdClientOptions.Parse($"Endpoints=https://a:1;CaData={data};User=u;RawPassword=<p;x>");

        Assert.Equal((data, "p;x"), (options.Tls!.CaData, options.Password));
        Assert.Empty(options.FindProblems());
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void CA_data_may_have_a_byte_order_mark(string encoding)
    {
        string data = Convert.ToBase64String(Encoding.GetEncoding(encoding).GetBytes("\uFEFF" + Ca.Pem));

        Assert.Empty(EtcdClientOptions.Parse($"Endpoints=https://a:1;CaData={data}").FindProblems());
    }

    [Fact]
    public void Invalid_CA_data_is_reported_with_its_cause()
    {
        Refused("https://a:1", "ca.pem", "not a PEM file in base64");
        Refused("https://a:1", Encode(Ca.Pem)[..100], "no PEM certificate");
        Refused("https://a:1", Encode(Ca.Pem + Ca.Key.ExportPkcs8PrivateKeyPem()), "has a private key");
        Refused("a:1", Encode(Ca.Pem), "would not use TLS");

        static void Refused(string endpoint, string data, string problem) =>
            Assert.Contains(problem, Assert.Single(EtcdClientOptions.Parse($"Endpoints={endpoint};CaData={data}").FindProblems()), StringComparison.Ordinal);
    }

    private static string Encode(string pem) => Convert.ToBase64String(Encoding.ASCII.GetBytes(pem));
}
