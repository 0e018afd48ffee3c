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
        string? id = Store.SessionOf(sessions.Replace(null, new("ann", new() { Password = "secret" }, null)));
        clock.Advance(TimeSpan.FromHours(11));
        Session session = Assert.IsType<Session>(sessions.Find(id));
        clock.Advance(TimeSpan.FromHours(11));
        Assert.False(session.Ended.IsCancellationRequested);

        clock.Advance(TimeSpan.FromHours(2));
        Assert.True(session.Ended.IsCancellationRequested);
        Assert.Null(sessions.Find(id));
    }

    [Theory]
    [InlineData("ann", null, false)]
    [InlineData("bob", null, true)]
    [InlineData("ann", "1001", true)]
    public void Only_another_persons_sign_in_closes_open_pages_and_the_id_always_changes(string name, string? subject, bool closes)
    {
        using var sessions = new Sessions(new FakeTimeProvider());
        string? first = Store.SessionOf(sessions.Replace(null, new("ann", new() { Password = "old" }, null)));
        CancellationToken ended = sessions.Find(first)!.Ended;

        string? second = Store.SessionOf(sessions.Replace(first, new(name, new() { Password = "new" }, null) { Subject = subject }));

        Assert.Equal(closes, ended.IsCancellationRequested);
        Assert.Null(sessions.Find(first));
        Assert.Equal("new", sessions.Find(second)?.Connection.Password);
        sessions.End(second);
        Assert.True(ended.IsCancellationRequested);
    }
}
