using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests;

/// <summary>Goal: no address holds up the others, and no socket leaks. Method: the test ends each attempt by hand; nothing is connected.</summary>
public sealed class TcpDialerTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly Channel<Attempt> _attempts = Channel.CreateUnbounded<Attempt>();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("::1 127.0.0.1", "127.0.0.1 ::1")]
    [InlineData("2001:db8::1 2001:db8::2 192.0.2.1 192.0.2.1", "2001:db8::1 192.0.2.1 2001:db8::2")]
    [InlineData("0.0.0.0 ::ffff:192.0.2.1 ::", "127.0.0.1 ::1 192.0.2.1")]
    public void Families_alternate(string resolved, string dialed) =>
        Assert.Equal(dialed, string.Join(' ', TcpDialer.Targets(resolved.Split(' ').Select(IPAddress.Parse), 1).Select(t => t.Address)));

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task The_first_to_connect_wins_and_a_late_connection_is_closed(int winner)
    {
        Task<Socket> dialing = DialAsync(Token);
        Assert.Equal(1, _attempts.Reader.Count);
        _clock.Advance(TimeSpan.FromMilliseconds(250));
        Attempt[] attempts = [await NextAsync(), await NextAsync()];

        attempts[winner].End.SetResult();
        using Socket connected = await dialing;

        Attempt loser = attempts[1 - winner];
        Assert.True(loser.Cancellation.IsCancellationRequested);
        loser.End.SetResult();
        await UntilAsync(() => loser.Socket.SafeHandle.IsClosed, "the loser to close");
        Assert.Same(attempts[winner].Socket, connected);
        Assert.False(connected.SafeHandle.IsClosed);
    }

    [Fact]
    public async Task A_failure_starts_the_next_attempt_at_once_and_the_first_is_reported()
    {
        Task<Socket> dialing = DialAsync(Token);
        (await NextAsync()).End.SetException(new SocketException((int)SocketError.ConnectionRefused));
        (await NextAsync()).End.SetException(new SocketException((int)SocketError.NetworkUnreachable));

        Assert.Equal(SocketError.ConnectionRefused, (await Assert.ThrowsAsync<SocketException>(() => dialing)).SocketErrorCode);
    }

    [Fact]
    public async Task Cancellation_starts_no_further_attempt()
    {
        using var limit = new CancellationTokenSource();
        Task<Socket> dialing = DialAsync(limit.Token);
        await limit.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => dialing);
        Assert.True((await NextAsync()).Cancellation.IsCancellationRequested);
        Assert.Equal(0, _attempts.Reader.Count);
    }

    private Task<Attempt> NextAsync() => _attempts.Reader.ReadAsync(Token).AsTask().WaitAsync(Patience, Token);

    private Task<Socket> DialAsync(CancellationToken cancellation) => TcpDialer.DialAsync(
        [new(IPAddress.Loopback, 1), new(IPAddress.Loopback, 2)],
        (socket, _, stop) =>
        {
            var attempt = new Attempt(socket, new TaskCompletionSource(), stop);
            _attempts.Writer.TryWrite(attempt);
            return new ValueTask(attempt.End.Task);
        },
        _clock,
        cancellation);

    private sealed record Attempt(Socket Socket, TaskCompletionSource End, CancellationToken Cancellation);
}
