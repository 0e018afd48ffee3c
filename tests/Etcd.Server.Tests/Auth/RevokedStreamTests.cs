using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.V3Electionpb;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Core;
using static Etcd.Server.Tests.Auth.AuthHost;
using Metadata = Grpc.Core.Metadata;
using WatchCall = Grpc.Core.AsyncDuplexStreamingCall<Etcd.Protocol.Etcdserverpb.WatchRequest, Etcd.Protocol.Etcdserverpb.WatchResponse>;

namespace Etcd.Server.Tests.Auth;

/// <summary>Goal: no stream delivers a write that was committed after its user lost access, and other streams continue.</summary>
public sealed class RevokedStreamTests
{
    private static readonly Dictionary<string, Func<AuthHost, Metadata, Task>> Revocations = new()
    {
        ["user"] = static (host, root) => host.Auth.UserDeleteAsync(new() { Name = "alice" }, root).ResponseAsync,
        ["membership"] = static (host, root) => host.Auth.UserRevokeRoleAsync(new() { Name = "alice", Role = "app" }, root).ResponseAsync,
        ["role"] = static (host, root) => host.Auth.RoleDeleteAsync(new() { Role = "app" }, root).ResponseAsync,
        ["permission"] = static (host, root) =>
            host.Auth.RoleRevokePermissionAsync(new() { Role = "app", Key = Bytes("app/"), RangeEnd = Bytes("app0") }, root).ResponseAsync,
        ["password"] = static (host, root) => host.Auth.UserChangePasswordAsync(new() { Name = "alice", Password = "new" }, root).ResponseAsync,
    };

    public static MatrixTheoryData<string, string> Cases => new(Revocations.Keys, ["simple", "jwt"]);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static DateTime Deadline => DateTime.UtcNow + Patience;

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_revocation_ends_the_users_watches_and_observers_only(string revoked, string tokens)
    {
        using var folder = new TempFolder();
        await using (AuthHost host = await StartAsync(o => o with { AuthToken = Tokens(tokens, folder), AuditLog = folder.File("audit.log") }))
        {
            (Metadata root, Metadata alice) = (await host.SignInAsync("root"), await host.SignInAsync("alice"));
            await host.Kv.PutAsync(Put("app/k"), root, cancellationToken: Cancel);
            using WatchCall lost = await WatchAsync(host, alice, "app/k");
            await lost.RequestStream.CompleteAsync();
            using WatchCall kept = await WatchAsync(host, root, "app/k");
            using AsyncServerStreamingCall<LeaderResponse> observer =
                new Election.ElectionClient(host.Invoker).Observe(new() { Name = Bytes("app") }, alice, Deadline, Cancel);
            Assert.True(await observer.ResponseStream.MoveNext(Cancel));

            await Revocations[revoked](host, root);
            await host.Kv.PutAsync(Put("app/k", "later"), await host.SignInAsync("root"), cancellationToken: Cancel);

            Assert.Equal("later", await NextAsync(kept));
            Assert.Equal(revoked == "password" ? "Unavailable" : EtcdErrors.PermissionDenied.StatusText, await NextAsync(lost));
            RpcException ended = await Assert.ThrowsAsync<RpcException>(() => observer.ResponseStream.MoveNext(Cancel));
            Assert.Matches("permission denied|sign in again", ended.Status.Detail);
        }

        Assert.Single(File.ReadLines(folder.File("audit.log")), static line => line.Contains("\"Watch\"", StringComparison.Ordinal)
            && line.Contains("alice", StringComparison.Ordinal) && line.Contains("denied", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_stream_keeps_its_permitted_watches_even_after_its_token_has_expired()
    {
        await using AuthHost host = await StartAsync();
        using WatchCall call = await WatchAsync(host, await host.SignInAsync("alice"), "app/k", "read");
        host.Host.Api.Auth.TokenProvider.Clear();
        Metadata root = await host.SignInAsync("root");

        await Revocations["permission"](host, root);
        Assert.Equal(EtcdErrors.PermissionDenied.StatusText, await NextAsync(call));
        await host.Kv.PutAsync(Put("app/k", "hidden"), root, cancellationToken: Cancel);
        await host.Kv.PutAsync(Put("read", "open"), root, cancellationToken: Cancel);
        Assert.Equal("open", await NextAsync(call));

        // Kubernetes depends on progress reports, which a cancelled watch must not hold up.
        await call.RequestStream.WriteAsync(new() { ProgressRequest = new() }, Cancel);
        Assert.Equal("", await NextAsync(call));
    }

    [Fact]
    public async Task Enabling_authentication_ends_anonymous_watches()
    {
        await using AuthHost host = await StartAsync();
        using WatchCall named = await WatchAsync(host, await host.SignInAsync("alice"), "read");
        await host.Auth.AuthDisableAsync(new(), await host.SignInAsync("root"), cancellationToken: Cancel);
        using WatchCall anonymous = await WatchAsync(host, [], "read");

        await host.Auth.AuthEnableAsync(new(), cancellationToken: Cancel);
        await host.Kv.PutAsync(Put("read", "later"), await host.SignInAsync("root"), cancellationToken: Cancel);

        Assert.Equal(("later", "Unavailable"), (await NextAsync(named), await NextAsync(anonymous)));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_watch_that_races_with_a_revocation_or_lags_gets_no_later_write()
    {
        await using AuthHost host = await StartAsync();
        (Metadata root, Metadata alice) = (await host.SignInAsync("root"), await host.SignInAsync("alice"));
        for (int round = 0; round < 100; round++)
        {
            using WatchCall call = await WatchAsync(host, alice, "read");
            Task[] writes = [.. Enumerable.Range(0, 20).Select(_ => (Task)host.Kv.PutAsync(Put("app/k"), root, cancellationToken: Cancel).ResponseAsync)];
            await call.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = Bytes("app/k"), StartRevision = round % 2 } }, Cancel);
            long last = (await host.Auth.UserRevokeRoleAsync(new() { Name = "alice", Role = "app" }, root, cancellationToken: Cancel)).Header.Revision;
            await host.Kv.PutAsync(Put("app/k"), root, cancellationToken: Cancel);

            for (int ended = 0; ended < 2; ended += call.ResponseStream.Current.Canceled ? 1 : 0)
            {
                Assert.True(await call.ResponseStream.MoveNext(Cancel));
                Assert.DoesNotContain(call.ResponseStream.Current.Events, e => e.Kv.ModRevision > last);
            }

            // Some were in flight while the auth revision changed.
            await Task.WhenAll(writes).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            await host.Auth.UserGrantRoleAsync(new() { User = "alice", Role = "app" }, root, cancellationToken: Cancel);
        }
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    internal static async Task<WatchCall> WatchAsync(AuthHost host, Metadata user, params string[] keys)
    {
        WatchCall call = new Protocol.Etcdserverpb.Watch.WatchClient(host.Invoker).Watch(user, Deadline, Cancel);
        foreach (string key in keys)
        {
            await call.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = Bytes(key) } }, Cancel);
            Assert.Equal("", await NextAsync(call));
        }

        return call;
    }

    /// <summary>The next values, the reason of a cancellation, or the status of the stream's end.</summary>
    internal static async Task<string> NextAsync(WatchCall call)
    {
        try
        {
            Assert.True(await call.ResponseStream.MoveNext(Cancel));
            WatchResponse response = call.ResponseStream.Current;
            return response.CancelReason + string.Concat(response.Events.Select(static e => e.Kv.Value.ToStringUtf8()));
        }
        catch (RpcException e)
        {
            return e.StatusCode.ToString();
        }
    }
}
