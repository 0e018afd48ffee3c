using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Gateway;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Lifecycle;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Clusters;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using static Etcd.Server.Tests.Auth.AccessTable;
using static Etcd.Server.Tests.Auth.AuthHost;
using Metadata = Grpc.Core.Metadata;
using Once = Etcd.Protocol.Oncepb;
using ServiceDescriptor = Google.Protobuf.Reflection.ServiceDescriptor;

namespace Etcd.Server.Tests.Auth;

/// <summary>
/// Goal: every endpoint needs what <see cref="AccessTable"/> and SECURITY.md say, and no denied call reaches the log. In etcd, MemberList, Alarm and
/// the lease calls once needed nothing (CVE-2026-33413). Method: the endpoints come from the descriptors and the routing. Each is called by nobody,
/// by a user without permissions, and by former administrators, with the cluster's tokens and with external ones.
/// </summary>
public sealed class AccessTests
{
    private static readonly string[] GatewayRoots = ["/v3/", "/v3beta/"];
    private static readonly ServerOptions AnyPort = new() { ListenClientUrls = [EtcdUrl.Parse("http://127.0.0.1:0")] };

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static IEnumerable<string> Methods => Calls.Select(static row => "/" + row.Method);

    [Fact]
    public void Every_rpc_has_a_row() => AssertSame(
        Methods,
        typeof(RpcReflection).Assembly.GetTypes().Select(static type => type.GetProperty("Descriptor")?.GetValue(null)).OfType<ServiceDescriptor>()
            .SelectMany(static service => service.Methods).Select(static method => "/" + NameOf(method)));

    [Fact]
    public void The_security_policy_has_the_same_table()
    {
        string[] lines = File.ReadAllLines(Path.Combine(Repository.Root, "SECURITY.md"));
        AssertSame([.. Of(Needs.Nothing), .. MonitoringRoutes.Concat(ClientRoutes).Select(RootOf)], Listed("nothing"));
        AssertSame(Of(Needs.User), Listed("any user"));
        AssertSame(Of(Needs.Permission), Listed("permission for the keys"));
        AssertSame(Of(Needs.Root), Listed("the role root"));
        AssertSame(PeerRoutes.Select(RootOf), Listed("access to the peer port"));

        static string RootOf(string route) => "/" + route.Split('/')[1];

        static IEnumerable<string> Of(Needs needs) => Calls.Where(row => row.Needs == needs).Select(static row => row.Method.Split('/')[1]);

        IEnumerable<string> Listed(string needs) => lines.Single(line => line.StartsWith($"| {needs} |", StringComparison.Ordinal)).Split('`')
            .Where(static (_, i) => i % 2 == 1).Select(static name => name[0] == '/' ? RootOf(name) : name);
    }

    [Theory]
    [InlineData("simple", false)]
    [InlineData("jwt", true)]
    [Trait("Category", "CI")]
    public async Task The_client_ports_enforce_the_table(string tokens, bool hasHttpPort)
    {
        using var folder = new TempFolder();
        string httpUrl = $"http://127.0.0.1:{FreePorts.Take()}";
        await using FakeIssuer issuer = await FakeIssuer.StartAsync();
        issuer.Map("root", "bob", "deleted");
        await using AuthHost host = await StartAsync(
            o => issuer.Configure(o) with { AuthToken = Tokens(tokens, folder), ListenClientHttpUrls = hasHttpPort ? [EtcdUrl.Parse(httpUrl)] : [] });
        using var http = new HttpClient { BaseAddress = hasHttpPort ? new Uri(httpUrl) : host.Http.BaseAddress };
        AssertSame([.. Methods, .. MonitoringRoutes, .. ClientRoutes, .. GatewayRoots], RoutesOf(host.Host.Services));
        await issuer.UntilKnownAsync(host.Host.Member);
        Caller[] callers =
        [
            .. await CallersAsync(host, tokens),
            new("bob", issuer.Token("bob"), null),
            new("root", issuer.Token("root", seconds: 0), EtcdErrors.InvalidAuthToken),
            new("deleted", issuer.Token("deleted"), EtcdErrors.InvalidAuthToken),
            new("alice", issuer.Token("alice"), EtcdErrors.InvalidAuthToken),
        ];
        // The member's own last entry.
        await UntilAsync(() => host.Host.Member.ClusterVersion is not null, "the cluster version");
        List<string> wrong = [];
        foreach (Caller caller in callers)
        {
            AssertSame([.. MonitoringRoutes, .. ClientRoutes], await ReadableAsync(http, caller.Token));
            foreach (Row given in Calls)
            {
                Row row = given.Request is AuthUserGetRequest { Name: Self } ? given with { Request = new AuthUserGetRequest { Name = caller.Name } } : given;
                EtcdError? expected = caller.Expects(row);
                LogIndex before = host.Host.Member.Committed;
                Check("gRPC", TextOf(expected, row), await CallAsync(host.Invoker, row, caller.Token is null ? [] : [new("token", caller.Token)]));
                foreach (string path in GatewayRoutes.Paths.Where(path => NameOf(GatewayRoutes.Find(path)!) == row.Method))
                {
                    foreach (string root in GatewayRoots)
                        Check(path, expected?.Text, await PostAsync(http, root + path["/v3/".Length..], row.Request, caller.Token));
                }

                // Any user may grant a lease, which these calls do first.
                bool grants = caller.Unidentified is null && row.Request is Protocol.V3Lockpb.LockRequest { Lease: 0 } or Protocol.V3Electionpb.CampaignRequest;
                if (expected is not null && !grants)
                    Check("the log", $"{before}", $"{host.Host.Member.Committed}");

                void Check(string where, string? wanted, string? seen) =>
                    wrong.AddRange(wanted == seen ? [] : [$"{row.Method} {row.Request} by '{caller.Name}', {where}: expected {wanted ?? "OK"}, got {seen ?? "OK"}"]);
            }
        }

        EtcdError[] refusals = [EtcdErrors.UserEmpty, EtcdErrors.PermissionDenied, EtcdErrors.InvalidAuthToken, EtcdErrors.AuthOldRevision];
        foreach (Row row in Calls)
        {
            string response = await CallAsync(host.Invoker, row, await host.SignInAsync("root")) ?? "";
            if (refusals.Any(refusal => response.Contains(refusal.Text, StringComparison.Ordinal)))
                wrong.Add($"{row.Method} {row.Request} by root: {response}");
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_metrics_port_and_a_waiting_member_serve_only_monitoring()
    {
        await using AuthHost host = await StartAsync();
        Caller[] callers = await CallersAsync(host, "simple");
        await using WebApplication metrics =
            ClientServer.BuildForMetrics(AnyPort with { ListenMetricsUrls = AnyPort.ListenClientUrls }, host.Host.Member, NullLoggerFactory.Instance)!;
        await using WebApplication waiting = WaitingServer.Build(AnyPort, NullLoggerFactory.Instance, static () => (MemberState.Waiting, null));
        await AssertServesAsync(metrics, MonitoringRoutes);
        AssertSame(MonitoringRoutes, RoutesOf(metrics.Services));
        await AssertServesAsync(waiting, ["/version", "/metrics", "/livez", "/livez/serializable_read"]);

        async Task AssertServesAsync(WebApplication server, string[] routes)
        {
            await server.StartAsync(Cancel);
            using var http = new HttpClient { BaseAddress = UrlOf(server.Services) };
            using var channel = GrpcChannel.ForAddress(http.BaseAddress);
            foreach (Caller caller in callers)
            {
                AssertSame(routes, await ReadableAsync(http, caller.Token));
                foreach (Row row in Calls)
                    Assert.NotNull(await CallAsync(channel.CreateCallInvoker(), row, caller.Token is null ? [] : [new("token", caller.Token)]));
            }

            await server.StopAsync(Cancel);
        }
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_protected_peer_port_refuses_every_user()
    {
        using var authority = new TestCa();
        TestCertificate peer = authority.Issue("peer", hosts: ["127.0.0.1"]);
        await using var cluster = new InProcessCluster { PeerScheme = "https" };
        cluster.Configure = o => ServerFlags.Parse(
            [
                $"--data-dir={o.DataDir}", $"--listen-peer-urls={o.ListenPeerUrls[0].Text}", $"--initial-advertise-peer-urls={o.ListenPeerUrls[0].Text}",
                $"--peer-cert-file={peer.File}", $"--peer-key-file={peer.Key}", $"--peer-trusted-ca-file={authority.File}", "--peer-client-cert-auth",
                "--initial-root-password=pw", "--bcrypt-cost=4", "--unsafe-no-fsync",
            ],
            new Dictionary<string, string>()).Options;
        var url = new Uri(cluster.Name("m1"));
        RunningMember member = await cluster.StartAsync("m1");
        await member.Member.Serving.WaitAsync(Patience, Cancel);
        // The port serves that one before its routing.
        AssertSame(PeerRoutes, [.. RoutesOf(member.Peers.Services), PeerPaths.Recovery, PeerPaths.Report]);

        using var certificate = System.Security.Cryptography.X509Certificates.X509Certificate2.CreateFromPemFile(peer.File, peer.Key);
        bool hasReachedServer = false;
        var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) => hasReachedServer = certificate.Equals(shown);
        using var http = new HttpClient(handler) { BaseAddress = url };
        foreach (string? token in new[] { null, "revoked.1", await member.SignInAsync("root", "pw") })
        {
            foreach (string route in PeerRoutes)
            {
                await Assert.ThrowsAsync<HttpRequestException>(() => SendAsync(http, HttpMethod.Get, route, token));
                await Assert.ThrowsAsync<HttpRequestException>(() => SendAsync(http, HttpMethod.Post, route, token));
            }
        }

        Assert.True(hasReachedServer);
    }

    private static void AssertSame(IEnumerable<string> expected, IEnumerable<string> actual)
    {
        Assert.Empty(actual.Except(expected));
        Assert.Empty(expected.Except(actual));
    }

    private static string NameOf(MethodDescriptor method) => $"{method.Service.FullName}/{method.Name}";

    private static Uri UrlOf(IServiceProvider server) => new(server.GetRequiredService<EtcdListenerFactory>().Endpoints[0].ToString());

    /// <summary>Without their parameters, and without the fallback for unknown paths.</summary>
    private static IEnumerable<string> RoutesOf(IServiceProvider server) => server.GetRequiredService<EndpointDataSource>().Endpoints.Cast<RouteEndpoint>()
        .Select(static endpoint => endpoint.RoutePattern.RawText!).Where(static route => route != "{**path}").Select(static route => route.Split('{')[0]);

    private static async Task<Caller[]> CallersAsync(AuthHost host, string tokens)
    {
        // As with stock clients, one token serves all of root's administration.
        Metadata root = await host.SignInAsync("root");
        await host.Leases.LeaseGrantAsync(new() { ID = LeaseOfSecret, TTL = 1000 }, root, cancellationToken: Cancel);
        await host.Kv.PutAsync(Put("secret", lease: LeaseOfSecret), root, cancellationToken: Cancel);
        await host.Auth.RoleAddAsync(new() { Name = "everybody" }, root, cancellationToken: Cancel);
        await host.Auth.UserGrantRoleAsync(new() { User = "bob", Role = "everybody" }, root, cancellationToken: Cancel);
        List<Caller> callers = [new("", null, EtcdErrors.UserEmpty), new("stranger", "stranger.1", EtcdErrors.InvalidAuthToken)];
        foreach (string name in (string[])["deleted", "recreated", "new-password", "demoted"])
        {
            await AddAdministratorAsync(name);
            callers.Add(new(name, await host.TokenAsync(name), name == "demoted" ? null : EtcdErrors.InvalidAuthToken, IsOutdated: tokens == "jwt"));
        }

        await host.Auth.UserDeleteAsync(new() { Name = "deleted" }, root, cancellationToken: Cancel);
        await host.Auth.UserDeleteAsync(new() { Name = "recreated" }, root, cancellationToken: Cancel);
        await AddAdministratorAsync("recreated");
        await host.Auth.UserChangePasswordAsync(new() { Name = "new-password", Password = "new" }, root, cancellationToken: Cancel);
        await host.Auth.UserRevokeRoleAsync(new() { Name = "demoted", Role = "root" }, root, cancellationToken: Cancel);
        return [.. callers, new("bob", await host.TokenAsync("bob"), null)];

        async Task AddAdministratorAsync(string name)
        {
            await host.Auth.UserAddAsync(new() { Name = name, Password = "pw" }, root, cancellationToken: Cancel);
            await host.Auth.UserGrantRoleAsync(new() { User = name, Role = "root" }, root, cancellationToken: Cancel);
            await host.Auth.UserGrantRoleAsync(new() { User = name, Role = "everybody" }, root, cancellationToken: Cancel);
        }
    }

    // As in etcd, the lock and election services lose the status code.
    private static string? TextOf(EtcdError? error, Row row) => error is null ? null
        : row.Request is WatchRequest ? error.StatusText
        : $"{(row.Method.StartsWith("v3", StringComparison.Ordinal) ? StatusCode.Unknown : error.WireCode)}: {error.Text}";

    /// <summary>Tries the routes of all ports.</summary>
    private static async Task<List<string>> ReadableAsync(HttpClient http, string? token)
    {
        List<string> readable = [];
        foreach (string route in (string[])[.. MonitoringRoutes, .. ClientRoutes, .. PeerRoutes])
        {
            using HttpResponseMessage response = await SendAsync(http, HttpMethod.Get, route, token);
            readable.AddRange(response.StatusCode == HttpStatusCode.OK ? [route] : []);
        }

        return readable;
    }

    /// <summary>Returns the error in the gateway's first response; null if there is none.</summary>
    private static async Task<string?> PostAsync(HttpClient http, string path, IMessage request, string? token)
    {
        using HttpResponseMessage response = await SendAsync(http, HttpMethod.Post, path, token, request.ToString());
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(Cancel));
        JsonNode first = JsonNode.Parse((await lines.ReadLineAsync(Cancel))!)!;
        return (string?)(first["message"] ?? first["error"]?["message"] ?? first["result"]?["cancel_reason"]) is { } error ? Regex.Replace(error, "^.*desc = ", "") : null;
    }

    private static async Task<HttpResponseMessage> SendAsync(HttpClient http, HttpMethod method, string path, string? token, string? body = null)
    {
        using var request = new HttpRequestMessage(method, path) { Content = body is null ? null : new StringContent(body) };
        if (token is not null)
            request.Headers.TryAddWithoutValidation("Authorization", token);

        return await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancel);
    }

    /// <summary>Sends one request and waits for the first response; null if there is one, else the error.</summary>
    private static async Task<string?> CallAsync(CallInvoker invoker, Row row, Metadata headers)
    {
        IMessage request = row.Request is Once.WriteRequest write
            ? new Once.WriteRequest(write) { Id = ByteString.CopyFrom(Guid.NewGuid().ToByteArray()), Since = new() { Index = 1, Revision = 1 } }
            : row.Request;
        string[] names = row.Method.Split('/');
        var bytes = new Marshaller<byte[]>(static b => b, static b => b);
        var method = new Method<byte[], byte[]>(MethodType.DuplexStreaming, names[0], names[1], bytes, bytes);
        using AsyncDuplexStreamingCall<byte[], byte[]> call = invoker.AsyncDuplexStreamingCall(
            method, null, new CallOptions(headers, DateTime.UtcNow + Patience, Cancel));
        try
        {
            await SendAsync(call.RequestStream, request.ToByteArray());
            Assert.True(await call.ResponseStream.MoveNext(Cancel), "there is a response or an error");
            if (row.Method == "etcdserverpb.Watch/Watch")
            {
                WatchResponse created = WatchResponse.Parser.ParseFrom(call.ResponseStream.Current);
                return created.Canceled ? created.CancelReason : null;
            }

            return null;
        }
        catch (RpcException e)
        {
            return $"{e.StatusCode}: {e.Status.Detail}";
        }
    }

    /// <summary>A call may be refused before its first message is written. Then the answer has the reason, and not the failed write.</summary>
    private static async Task SendAsync(IClientStreamWriter<byte[]> stream, byte[] request)
    {
        try
        {
            await stream.WriteAsync(request, Cancel);
            await stream.CompleteAsync();
        }
        catch (Exception) when (!Cancel.IsCancellationRequested)
        {
        }
    }

    /// <param name="Name">Its user.</param>
    /// <param name="Token">Null for none.</param>
    /// <param name="Unidentified">The error if it counts as no user; null if it is a user without permissions.</param>
    /// <param name="IsOutdated">Whether its token names an old auth revision.</param>
    private sealed record Caller(string Name, string? Token, EtcdError? Unidentified, bool IsOutdated = false)
    {
        public EtcdError? Expects(Row row) => row.Needs switch
        {
            Needs.Nothing => row.Request is AuthStatusRequest && Token is not null ? Unidentified : null,
            Needs.User => Unidentified,
            Needs.Permission when IsOutdated => Unidentified ?? EtcdErrors.AuthOldRevision,
            _ => Unidentified ?? EtcdErrors.PermissionDenied,
        };
    }
}
