using Etcd.Protocol.Errors;
using Etcd.Server.Api.Authentication;
using Etcd.TestKit;
using Microsoft.Extensions.Logging.Testing;
using static Etcd.Server.Tests.Auth.AuthHost;

namespace Etcd.Server.Tests.Auth;

/// <summary>Goal: failed sign-ins are noticed and slowed, and lock nobody out.</summary>
public sealed class FailedSignInTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Failures_are_counted_and_logged_with_their_address_and_the_right_password_still_works()
    {
        var log = new FakeLogCollector();
        await using AuthHost host = await StartAsync(log: log.Factory);

        await Task.WhenAll(Enumerable.Range(0, 20).Select(i => FailsAsync(EtcdErrors.AuthFailed, host.TokenAsync("alice", $"{i}"))));
        await FailsAsync(EtcdErrors.AuthFailed, host.TokenAsync("a password in the wrong field"));

        Assert.NotEmpty(await host.TokenAsync("alice"));
        Assert.Contains("\netcd_server_auth_failures_total 21\n", await host.Http.GetStringAsync("/metrics", Cancel), StringComparison.Ordinal);
        FakeLogRecord[] failures = [.. log.GetSnapshot().Where(static record => record.Message == "invalid authentication was requested")];
        Assert.Equal(["alice", ""], failures.Select(static record => record.GetStructuredStateValue("user")).Distinct());
        Assert.All(failures, static record => Assert.StartsWith("127.0.0.1:", record.GetStructuredStateValue("address"), StringComparison.Ordinal));
    }

    [Fact]
    public async Task Repeated_failures_delay_only_their_user_at_their_address_and_only_for_a_while()
    {
        var clock = new FakeTimeProvider();
        var throttle = new SignInThrottle(clock);
        for (int port = 0; port < 100; port++)
        {
            Task failure = throttle.RunAsync<bool>("a", port, "alice", static _ => throw EtcdErrors.AuthFailed.ToException(), Cancel);
            Assert.True(port > 5 || failure.IsCompleted, "a few typos are free");
            clock.Advance(TimeSpan.FromSeconds(1));
            await FailsAsync(EtcdErrors.AuthFailed, failure);
        }

        Task<bool> slowed = SignInAsync("a", "alice");
        Assert.Equal((false, true, true), (slowed.IsCompleted, SignInAsync("b", "alice").IsCompleted, SignInAsync("a", "bob").IsCompleted));
        clock.Advance(TimeSpan.FromSeconds(1));
        Assert.True(await slowed);
        clock.Advance(TimeSpan.FromMinutes(2));
        Assert.True(SignInAsync("a", "alice").IsCompleted);

        Task<bool> SignInAsync(string address, string user) => throttle.RunAsync(address, 1000, user, static _ => Task.FromResult(true), Cancel);
    }

    [Theory]
    [InlineData("b", "alice", 1)]
    [InlineData("a", "bob", 1)]
    [InlineData("a", "alice", 2)]
    [Trait("Category", "CI")]
    public async Task A_flood_that_fills_the_queue_displaces_no_other_caller(string address, string user, int port)
    {
        var clock = new FakeTimeProvider();
        (SignInThrottle throttle, HashQueue queue) = (new(clock), new(refusalRecorder: null));
        using var busy = new ManualResetEventSlim();
        Task<bool>[] flood = [.. Enumerable.Range(0, Math.Max(1, Environment.ProcessorCount - 1) + 130).Select(_ => CheckAsync("a", "alice", 1))];
        await FailsAsync(EtcdErrors.TooManyRequests, flood[^1]);

        Task<bool> honest = CheckAsync(address, user, port);
        busy.Set();

        Assert.True(await honest);
        await Task.WhenAll(flood[..^3]);

        Task<bool> CheckAsync(string from, string name, int fromPort) =>
            throttle.RunAsync(from, fromPort, name, rank => queue.RunAsync(() => busy.Wait(Patience), rank, Cancel), Cancel);
    }
}
