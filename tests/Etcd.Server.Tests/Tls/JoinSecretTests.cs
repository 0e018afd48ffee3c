using Etcd.Server.Hosting.Flags;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Tls;

/// <summary>Which requests reach a peer port that has a join secret.</summary>
public sealed class JoinSecretTests
{
    private const string Old = "the old join secret";
    private const string New = "the new join secret";

    [Theory]
    [InlineData(Old, Old, true)]
    [InlineData(Old, New, false)]
    [InlineData(Old, null, false)]
    [InlineData(Old, $"{Old}\r\n{New}", true)]
    [InlineData($"{Old}\n{New}", $"{New}\n{Old}", true)]
    [InlineData(Old, $"{New}\n{Old}", false)]
    [InlineData($"{New}\n{Old}", Old, false)]
    [Trait("Category", "CI")]
    public async Task Each_side_must_know_the_first_secret_of_the_other(string server, string? client, bool connects)
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        var url = EtcdUrl.Parse($"https://127.0.0.1:{FreePorts.Take()}");
        var options = new ServerOptions { ListenPeerUrls = [url], InitialAdvertisePeerUrls = [url], JoinSecret = new Secret(server) };
        string? dialer = null;
        await using var port = new PeerPort(options, NullLoggerFactory.Instance, http => Task.FromResult(dialer = PeerResponseWriter.Head(http.Request).From));
        await port.OpenAsync(cancel);

        // Without a secret, the client accepts any server, so that the refusal is the server's.
        options = options with { JoinSecret = client is null ? null : new Secret(client), PeersAreSelfSigned = client is null };
        using var http = new PeerHttp(Patience, PeerTls.ForClient(options));
        using HttpRequestMessage request = http.NewRequest(
            HttpMethod.Post, url.Text, PeerPaths.Pipeline, new PeerIdentity(new MemberId(7), 1, [url.Text], ClaimedVersion.V37));
        Exception? failure = await Record.ExceptionAsync(async () => (await http.Requests.SendAsync(request, cancel)).Dispose());

        Assert.True(connects ? failure is null : failure is HttpRequestException, failure?.ToString());
        Assert.Equal(connects, dialer == "7");
    }

    [Fact]
    public void The_derived_CA_is_the_same_in_every_release() =>
        Assert.Equal("CN=etcd join secret aaab686bc1804421", new JoinCertificates(new Secret(Old), []).Own.Current.TargetCertificate.Issuer);
}
