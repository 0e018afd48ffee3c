using Etcd.Server.Peers;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;
using Etcd.TestKit.Network;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Peers;

/// <summary>Goal: a member is reported only if all its URLs refuse connections. Method: member 1 reaches member 2 through a proxy.</summary>
public sealed class PeerExitDetectorTests : IAsyncDisposable
{
    private static readonly MemberId Second = new(2);

    private readonly DirectoryInfo _certificates = Directory.CreateTempSubdirectory("etcd-refusal-");
    private readonly LoopbackRig _rig = new();
    private readonly FakeLogCollector _logged = new();
    private readonly FaultProxy _proxy;
    private IPeerSide _one = null!;
    private IPeerSide _two = null!;

    public PeerExitDetectorTests() => _proxy = FaultProxy.Start(_rig.Address(2).Urls[0]);

    [Theory]
    [InlineData("http", false)]
    [InlineData("http", true)]
    [InlineData("https", false)]
    [InlineData("https", true)]
    public async Task A_closed_port_and_a_proxy_without_a_backend_are_refusals(string scheme, bool accepts)
    {
        await ConnectAsync(scheme);
        if (accepts)
            _proxy.Redirect(_rig.Address(3).Urls[0]);
        else
            await _proxy.RefuseAsync();

        _proxy.Cut();
        await _rig.UntilAsync("the report", () => _one.Inbox.Refused.Contains(Second));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_that_can_be_reached_again_is_not_reported(bool atAnotherUrl)
    {
        await ConnectAsync("http", atAnotherUrl ? [.. _rig.Address(2).Urls] : []);
        if (atAnotherUrl)
            await _proxy.RefuseAsync();

        _proxy.Reset();
        await UntilStreamsOpenedAsync(4);
        Assert.Empty(_one.Inbox.Refused);
    }

    public async ValueTask DisposeAsync()
    {
        await _one.DisposeAsync();
        await _two.DisposeAsync();
        await _proxy.DisposeAsync();
        await _rig.DisposeAsync();
        _certificates.Delete(recursive: true);
    }

    private async Task ConnectAsync(string scheme, params string[] otherUrls)
    {
        _rig.Scheme = scheme;
        _rig.Flags = o => SelfSignedCertificates.Provide(
            o with { DataDir = _certificates.FullName, PeerAutoTls = scheme == "https" }, TimeProvider.System, NullLogger.Instance);
        _two = await _rig.StartAsync(2, 7, null);
        _rig.Logging = LoggerFactory.Create(logging => logging.AddProvider(new FakeLoggerProvider(_logged)));
        _one = await _rig.StartAsync(1, 7, null);
        _two.Transport.SetPeers([_rig.Address(1)], []);
        _one.Transport.SetPeers([new PeerAddress(Second, [$"{scheme}://127.0.0.1:{_proxy.Port}", .. otherUrls])], []);
        await UntilStreamsOpenedAsync(2);
    }

    private Task UntilStreamsOpenedAsync(int count) =>
        _rig.UntilAsync("the streams", () => _logged.GetSnapshot().Count(static r => r.Id.Name == nameof(PeerLogMessages.StreamOpened)) >= count);
}
