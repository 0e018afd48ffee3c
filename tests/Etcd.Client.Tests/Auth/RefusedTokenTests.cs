using System.Globalization;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Client.Tests.Auth;

/// <summary>Goal: the client signs in again for as long as that can help. Method: a scripted server refuses the first six calls.</summary>
public sealed class RefusedTokenTests : ClientSuite
{
    private string _url = "";
    private int _refusalsLeft = 6;
    private bool _isInOutage;

    protected override string Url => _url;

    [Theory]
    [InlineData("Username=app;Password=p", false)]
    [InlineData("Username=app;Password=p", true)]
    [InlineData("", false)] // As with a client certificate.
    [InlineData("", true)]
    [InlineData("Token=simple.7", false)]
    [InlineData("Token=simple.7", true)]
    public async Task A_call_outlasts_a_series_of_changes_to_users(string credentials, bool watches)
    {
        await CallAsync(await ConnectAsync(EtcdErrors.AuthOldRevision, credentials), watches);

        Assert.True(_refusalsLeft < 0);
    }

    [Fact]
    public async Task A_call_with_a_fixed_JWT_outlasts_a_member_that_is_briefly_behind()
    {
        _refusalsLeft = 2;
        await CallAsync(await ConnectAsync(EtcdErrors.AuthOldRevision, "Token=header.claims.signature"), watches: false);

        Assert.True(_refusalsLeft < 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_outdated_JWT_of_the_application_fails_the_call(bool watches)
    {
        EtcdClient client = await ConnectAsync(EtcdErrors.AuthOldRevision, "Token=header.claims.signature");

        Assert.Equal(EtcdErrorId.AuthOldRevision, (await Assert.ThrowsAsync<EtcdException>(() => CallAsync(client, watches))).ErrorId);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Invalid_new_tokens_fail_a_call_and_do_not_count_against_the_next(bool watches)
    {
        EtcdClient client = await ConnectAsync(EtcdErrors.InvalidAuthToken, "Username=app;Password=p");

        await Assert.ThrowsAsync<EtcdAuthException>(() => CallAsync(client, watches));
        await CallAsync(client, watches);
    }

    [Fact]
    public async Task A_token_that_is_refused_after_an_outage_is_replaced_without_a_pause()
    {
        (_isInOutage, _refusalsLeft) = (true, 2);
        await StartServerAsync(EtcdErrors.InvalidAuthToken);
        EtcdClient client = NewClient(
            $"Endpoints={Url};Username=app;Password=p", static options => options.Retry.BaseDelay = options.Retry.MaxDelay = TimeSpan.FromHours(1));

        await CallAsync(client, watches: false);

        Assert.True(_refusalsLeft < 0);
    }

    [Fact]
    public async Task A_call_whose_time_runs_out_before_it_has_a_new_token_times_out()
    {
        _refusalsLeft = 1;
        await StartServerAsync(EtcdErrors.InvalidAuthToken);
        var timeout = TimeSpan.FromSeconds(1);
        var log = FakeLogCollector.Create(new() { OutputSink = OutlastTheCallBeforeItsRetry });
        EtcdClient client = Keep(new EtcdClient(EtcdClientOptions.Parse($"Endpoints={Url};Username=app;Password=p"), log.Factory));

        await Assert.ThrowsAsync<EtcdTimeoutException>(async () => await client.Kv.GetAsync("k", new() { Timeout = timeout }, Token));

        void OutlastTheCallBeforeItsRetry(string message)
        {
            DateTime afterDeadline = DateTime.UtcNow + timeout;
            if (message.Contains(EtcdErrors.InvalidAuthToken.Text, StringComparison.Ordinal))
                SpinWait.SpinUntil(() => DateTime.UtcNow > afterDeadline);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_snapshot_replaces_an_expired_token(bool namesEndpoint)
    {
        _refusalsLeft = 1;
        EtcdClient client = await ConnectAsync(EtcdErrors.InvalidAuthToken, "Username=app;Password=p");

        Keep(await client.Maintenance.SnapshotAsync(namesEndpoint ? Url : null, null, Token));

        Assert.True(_refusalsLeft < 0);
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(5, 2)]
    public async Task A_snapshot_replaces_its_token_once_and_only_if_it_may_retry(int maxRetries, int attempts)
    {
        int refusals = _refusalsLeft;
        await StartServerAsync(EtcdErrors.InvalidAuthToken);
        EtcdClient client = NewClient($"Endpoints={Url};Username=app;Password=p", options => options.Retry.MaxRetries = maxRetries);

        await Assert.ThrowsAsync<EtcdAuthException>(async () => await client.Maintenance.SnapshotAsync(null, null, Token));

        Assert.Equal(attempts, refusals - _refusalsLeft);
    }

    private async Task CallAsync(EtcdClient client, bool watches)
    {
        if (watches)
            Keep(await client.Watch.StartAsync(EtcdRange.All, null, Token).AsTask().WaitAsync(Patience, Token));
        else
            await client.Kv.GetAsync("k", null, Token);
    }

    private async Task StartServerAsync(EtcdError refusal) =>
        _url = Keep(await ScriptedServer.StartAsync(HttpProtocols.Http2, http => RespondAsync(http, refusal), Token)).Url;

    private async Task<EtcdClient> ConnectAsync(EtcdError refusal, string credentials)
    {
        await StartServerAsync(refusal);
        return NewClient($"Endpoints={Url};{credentials}", static options => options.Retry.BaseDelay = TimeSpan.FromMilliseconds(1));
    }

    private async Task RespondAsync(HttpContext http, EtcdError refusal)
    {
        var header = new ResponseHeader { Revision = 1 };
        await http.Request.Body.ReadExactlyAsync(new byte[1]);
        if (http.Request.Path == "/etcdserverpb.Auth/Authenticate")
        {
            await ScriptedServer.RespondAsync(http, new AuthenticateResponse { Token = "token" });
        }
        else if (Interlocked.Decrement(ref _refusalsLeft) >= 0)
        {
            (refusal, _isInOutage) = (_isInOutage ? EtcdErrors.NoLeader : refusal, false);
            http.Response.ContentType = "application/grpc";
            http.Response.Headers.GrpcStatus = ((int)refusal.Code).ToString(CultureInfo.InvariantCulture);
            http.Response.Headers.GrpcMessage = refusal.Text;
        }
        else
        {
            await ScriptedServer.RespondAsync(http, http.Request.Path.Value switch
            {
                "/etcdserverpb.Watch/Watch" => new WatchResponse { Header = header, Created = true },
                "/etcdserverpb.Maintenance/Snapshot" => new SnapshotResponse { Header = header, RemainingBytes = 1, Blob = ByteString.CopyFromUtf8("a") },
                _ => new RangeResponse { Header = header },
            });
            await http.Request.Body.CopyToAsync(Stream.Null);
        }
    }
}
