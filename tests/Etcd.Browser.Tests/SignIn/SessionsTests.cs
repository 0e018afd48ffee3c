using Etcd.Browser.SignIn;
using Etcd.Browser.Stores;

namespace Etcd.Browser.Tests.SignIn;

/// <summary>Passwords are forgotten some hours after their last use, whether or not anybody comes back.</summary>
public sealed class SessionsTests
{
    [Fact]
    public void A_session_ends_after_its_last_use()
    {
        var clock = new FakeTimeProvider();
        using var sessions = new Sessions(clock);
        string? id = Store.SessionOf(sessions.Add("ann", new() { Password = "secret" }));
        clock.Advance(TimeSpan.FromHours(11));
        Session session = Assert.IsType<Session>(sessions.Find(id));
        clock.Advance(TimeSpan.FromHours(11));
        Assert.False(session.Ended.IsCancellationRequested);

        clock.Advance(TimeSpan.FromHours(2));
        Assert.True(session.Ended.IsCancellationRequested);
        Assert.Null(sessions.Find(id));
    }
}
