using System.Net.Sockets;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests;

/// <summary>Goal: a DNS outage costs one lookup per name, and hides no address that was known.</summary>
public sealed class DnsLookupCacheTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly List<TaskCompletionSource<string>> _started = [];
    private readonly List<string> _stale = [];
    private readonly DnsLookupCache<string> _lookups;

    public DnsLookupCacheTests() => _lookups = new(
        _ =>
        {
            _started.Add(new());
            return _started[^1].Task;
        },
        _clock);

    [Fact]
    public async Task Callers_share_a_lookup_even_after_one_has_given_up()
    {
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _lookups.GetAsync("host", null, new CancellationToken(canceled: true)));
        Task<string>[] callers = [GetAsync(), GetAsync("HOST")];
        Assert.Single(_started).SetResult("1");

        Assert.Equal(["1", "1"], await Task.WhenAll(callers));
    }

    [Fact]
    public async Task A_changed_address_is_used_at_once()
    {
        await AnswerAsync("1");

        Assert.Equal("2", await AnswerAsync("2"));
        Assert.Empty(_stale);
    }

    [Fact]
    public async Task Only_the_first_caller_waits_for_a_silent_server_and_its_late_response_counts()
    {
        await AnswerAsync("1");
        Task<string> first = GetAsync();
        _clock.Advance(DnsLookupCache<string>.FreshResultTimeout);
        Assert.Equal(("1", "1", 2), (await first, await GetAsync(), _started.Count));
        Assert.Equal(["host", "host"], _stale);

        _started[^1].SetResult("2");
        Task<string> later = GetAsync();
        _clock.Advance(DnsLookupCache<string>.FreshResultTimeout);
        Assert.Equal("2", await later);
    }

    [Fact]
    public async Task A_failing_server_hides_no_address_but_a_deleted_name_is_gone()
    {
        await Assert.ThrowsAsync<SocketException>(() => FailAsync(SocketError.TryAgain));
        await AnswerAsync("1");
        Assert.Equal("1", await FailAsync(SocketError.TryAgain));
        Assert.Equal("1", await FailAsync(SocketError.HostNotFound));

        SocketException gone = await Assert.ThrowsAsync<SocketException>(() => FailAsync(SocketError.TryAgain));
        Assert.Equal(SocketError.HostNotFound, gone.SocketErrorCode);
    }

    private Task<string> GetAsync(string host = "host") => _lookups.GetAsync(host, _stale.Add, TestContext.Current.CancellationToken);

    private Task<string> AnswerAsync(string address)
    {
        Task<string> result = GetAsync();
        _started[^1].SetResult(address);
        return result;
    }

    private Task<string> FailAsync(SocketError error)
    {
        Task<string> result = GetAsync();
        _started[^1].SetException(new SocketException((int)error));
        return result;
    }
}
