using System.Collections.Concurrent;
using System.Security.Claims;
using System.Security.Cryptography;
using Etcd.Client;
using Microsoft.AspNetCore.Authentication.Cookies;

namespace Etcd.Browser.SignIn;

/// <summary>The sessions of signed-in users. Passwords and tokens stay on the server; web browsers get only a random id.</summary>
internal sealed class Sessions : IDisposable
{
    /// <summary>How long a session lasts after it was last used to open a page.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromHours(12);

    private static readonly TimeSpan SweepPause = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<string, Session> _all = new();
    private readonly TimeProvider _clock;
    private readonly ITimer _sweep;

    public Sessions(TimeProvider clock)
    {
        _clock = clock;
        // Expire sessions on a timer: there may be no further sign-in or page load to trigger it, and passwords should not linger.
        _sweep = clock.CreateTimer(_ => EndOld(), null, SweepPause, SweepPause);
    }

    /// <summary>
    /// Starts a session in place of a web browser's previous one, and returns the content of its cookie. If the same person has signed in again,
    /// their open pages continue. The id changes in any case.
    /// </summary>
    public ClaimsPrincipal Replace(string? previousId, Session session)
    {
        if (previousId is not null && _all.TryRemove(previousId, out Session? previous))
        {
            if ((previous.Name, previous.Subject) == (session.Name, session.Subject))
                session = previous.RenewWith(session);
            else
                previous.Dispose();
        }

        string id = RandomNumberGenerator.GetHexString(32);
        session.UsedAt = _clock.GetUtcNow();
        _all[id] = session;
        Claim[] claims = [new(ClaimTypes.Name, session.Name), new(ClaimTypes.Sid, id)];
        return new ClaimsPrincipal(new ClaimsIdentity(claims, CookieAuthenticationDefaults.AuthenticationScheme));
    }

    public Session? Find(string? id)
    {
        if (id is null || !_all.TryGetValue(id, out Session? session))
            return null;

        session.UsedAt = _clock.GetUtcNow();
        return session;
    }

    public void End(string? id)
    {
        if (id is not null && _all.TryRemove(id, out Session? session))
            session.Dispose();
    }

    public void Dispose()
    {
        _sweep.Dispose();
        foreach (string id in _all.Keys)
            End(id);
    }

    private void EndOld()
    {
        foreach ((string id, Session session) in _all)
        {
            if (_clock.GetUtcNow() - session.UsedAt > Lifetime)
                End(id);
        }
    }
}

/// <summary>A person who is signed in.</summary>
internal sealed class Session : IDisposable
{
    private readonly CancellationTokenSource _end = new();

    public Session(string name, EtcdClientOptions connection, SessionToken? token)
    {
        Name = name;
        Connection = connection;
        Token = token;
        Ended = _end.Token;
    }

    /// <summary>The etcd user; after single sign-on, the person, who may share a user with others.</summary>
    public string Name { get; }

    /// <summary>The person's ID at the provider; null after a sign-in with a password.</summary>
    public string? Subject { get; init; }

    /// <summary>The store's options with the person's credentials, for the pages that are opened from now on.</summary>
    public EtcdClientOptions Connection { get; set; }

    /// <summary>The token from single sign-on.</summary>
    public SessionToken? Token { get; }

    /// <summary>Whether the store refused the credentials when a page was last opened.</summary>
    public bool IsRefused { get; set; }

    /// <summary>Why the person has to sign in again.</summary>
    public string? Problem => Token?.Problem ?? (IsRefused ? "The cluster no longer accepts your session." : null);

    public DateTimeOffset UsedAt { get; set; }

    /// <summary>Cancelled when the person signs out, for the pages that are open.</summary>
    public CancellationToken Ended { get; }

    /// <summary>Takes over the credentials of a later sign-in, whose session it disposes of.</summary>
    public Session RenewWith(Session later)
    {
        if (Token is not null)
        {
            // Open pages and running rollouts hold this token.
            Token.ContinueWith(later.Token!);
            later.Connection.TokenProvider = Token.GetAsync;
            later.Connection.Username = IsRefused ? null : Connection.Username;
        }

        (Connection, IsRefused) = (later.Connection, false);
        later.Dispose();
        return this;
    }

    public void Dispose()
    {
        _end.Cancel();
        _end.Dispose();
    }
}
