using System.Security.Authentication;
using Etcd.Browser.SignIn;

namespace Etcd.Browser.Tests.SignIn;

/// <summary>Renewal of a ten-minute token, on a fake clock.</summary>
public sealed class SessionTokenTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly List<string> _redeemed = [];
    private readonly SessionToken _token;
    private Task<Grant?> _response = Task.FromResult<Grant?>(null);

    public SessionTokenTests() => _token = new(GrantOf("first", "r1"), refreshToken =>
    {
        _redeemed.Add(refreshToken.Value);
        return _response;
    }, _clock);

    [Fact]
    public async Task Token_is_renewed_at_half_life_with_the_latest_refresh_token()
    {
        Assert.Equal("first", await GetAfterAsync(4));
        foreach ((string token, string? refreshToken) in ((string, string?)[])[("second", "r2"), ("third", null), ("fourth", null)])
        {
            _response = Task.FromResult<Grant?>(GrantOf(token, refreshToken));
            Assert.Equal(token, await GetAfterAsync(5));
        }

        Assert.Equal(["r1", "r2", "r2"], _redeemed);
    }

    [Fact]
    public async Task A_silent_provider_gets_one_request_and_blocks_no_valid_token()
    {
        var late = new TaskCompletionSource<Grant?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _response = late.Task;
        Task<string> valid = GetAfterAsync(6);
        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("first", await valid);

        Task<string> expired = GetAfterAsync(6);
        _clock.Advance(TimeSpan.FromSeconds(5));
        late.SetResult(GrantOf("second", "r2"));
        Assert.Equal("second", await expired);
        Assert.Single(_redeemed);
    }

    [Fact]
    public async Task An_outage_matters_only_from_the_expiry_until_its_end()
    {
        _response = Task.FromException<Grant?>(new AuthenticationException("Down."));
        Assert.Equal("first", await GetAfterAsync(6));
        Assert.Equal("first", await GetAfterAsync(0));
        Assert.Single(_redeemed);
        await Assert.ThrowsAsync<AuthenticationException>(() => GetAfterAsync(4));
        Assert.Equal("Your session could not be renewed. Down.", _token.Problem);

        _response = Task.FromResult<Grant?>(GrantOf("second", "r2"));
        Assert.Equal("second", await GetAfterAsync(1));
    }

    [Fact]
    public async Task A_revoked_refresh_token_is_not_tried_again()
    {
        Assert.Equal("first", await GetAfterAsync(6));
        await Assert.ThrowsAsync<AuthenticationException>(() => GetAfterAsync(4));
        Assert.Equal(_clock.GetUtcNow(), _token.FinalExpiry);
        Assert.Single(_redeemed);
    }

    private Grant GrantOf(string token, string? refreshToken) =>
        new(new(token), _clock.GetUtcNow().AddMinutes(10), refreshToken is null ? null : new(refreshToken));

    private Task<string> GetAfterAsync(int minutes)
    {
        _clock.Advance(TimeSpan.FromMinutes(minutes));
        return _token.GetAsync(TestContext.Current.CancellationToken).AsTask();
    }
}
