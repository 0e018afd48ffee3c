using System.Security.Claims;
using Etcd.Browser.SignIn;
using Etcd.Client;
using Etcd.Protocol.Errors;
using Microsoft.AspNetCore.Components.Authorization;

namespace Etcd.Browser.Stores;

/// <summary>The store as the person sees it who has the page open. Each open page has its own.</summary>
internal sealed class Store(BrowserOptions options, Sessions sessions, AuthenticationStateProvider people, ILoggerFactory log) : IAsyncDisposable
{
    /// <summary>The name by which the holder of an external token asks for its own roles.</summary>
    public const string UserOfToken = "";

    private const string RootRole = "root";

    // A page that shows nothing for longer seems broken.
    private static readonly EtcdRangeOptions Question = new() { CountOnly = true, Timeout = TimeSpan.FromSeconds(5) };

    private EtcdClient? _client;
    private EtcdClientOptions? _connection;

    /// <summary>The client.</summary>
    public EtcdClient Client => _client ?? throw new InvalidOperationException("The store was not opened.");

    /// <summary>How the client connects, for work that outlives the page.</summary>
    public EtcdClientOptions Connection => _connection ?? throw new InvalidOperationException("The store was not opened.");

    /// <summary>The etcd user, or the person after single sign-on; null if the store does not ask.</summary>
    public string? User { get; private set; }

    /// <summary>The token from single sign-on.</summary>
    public SessionToken? Token { get; private set; }

    /// <summary>Whether the program was started with the user, so that nobody signs in.</summary>
    public bool IsSharedUser { get; private set; }

    /// <summary>Whether the visitor has signed in with a user of their own.</summary>
    public bool IsSignedIn => User is not null && !IsSharedUser;

    /// <summary>The name that a visitor who is not signed in has typed.</summary>
    public string? VisitorName { get; set; }

    /// <summary>The name for the settings history.</summary>
    public string Author => string.IsNullOrWhiteSpace(VisitorName) ? User ?? "anonymous" : VisitorName.Trim();

    /// <summary>The keys that the person may read.</summary>
    public KeyRanges Readable { get; private set; } = KeyRanges.All;

    /// <summary>Is cancelled when the person signs out.</summary>
    public CancellationToken SignedOut { get; private set; }

    /// <summary>Connects as the person who has opened the page.</summary>
    /// <returns>Whether the store accepts that. If not, the person has to sign in.</returns>
    /// <exception cref="EtcdException">The store cannot be reached.</exception>
    public async Task<bool> OpenAsync(CancellationToken cancellationToken)
    {
        Session? session = sessions.Find(SessionOf((await people.GetAuthenticationStateAsync()).User));
        // The store might admit the visitor, by this program's client certificate or because authentication is off.
        if (session is null && options.Oidc is not null)
            return false;

        EtcdClientOptions own = session?.Connection ?? options.Store;
        Token = session?.Token;
        session?.IsRefused = false;
        IsSharedUser = session is null && own.Username is not null;
        SignedOut = session?.Ended ?? CancellationToken.None;
        _client ??= new EtcdClient(_connection = own, log);
        try
        {
            // Any request that is refused tells that authentication is on; the status itself is for administrators only.
            if (Token is null)
                await _client.Kv.GetRangeAsync(EtcdRange.Single("\0"), Question, cancellationToken);
            else
                Readable = await FindRangesAsync(UserOfToken, EtcdPermissionType.Read, cancellationToken);

            User = session?.Name ?? own.Username;
            return true;
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied && own.Username is not null)
        {
            User = own.Username;
            Readable = await FindRangesAsync(User, EtcdPermissionType.Read, cancellationToken);
            return true;
        }
        catch (EtcdException e) when (e.ErrorId is EtcdErrorId.UserEmpty or EtcdErrorId.AuthFailed or EtcdErrorId.InvalidAuthToken or EtcdErrorId.PermissionDenied
            or EtcdErrorId.UserNotFound || Token?.Problem is not null)
        {
            session?.IsRefused = true;
            return false;
        }
    }

    /// <summary>Returns the first prefix that the person may not write, if that is known. It only decides what to offer: the store enforces it.</summary>
    public async Task<string?> FindReadOnlyAsync(IEnumerable<string> prefixes, CancellationToken cancellationToken)
    {
        KeyRanges writable = await FindWritableAsync(cancellationToken);
        return prefixes.FirstOrDefault(prefix => !writable.IsAll && !writable.Covers(prefix));
    }

    /// <summary>Returns the keys that the person may write; all keys if that is not known.</summary>
    public async Task<KeyRanges> FindWritableAsync(CancellationToken cancellationToken)
    {
        try
        {
            return User is null ? KeyRanges.All : await FindRangesAsync(Token is null ? User : UserOfToken, EtcdPermissionType.Write, cancellationToken);
        }
        catch (EtcdException)
        {
            // For example, authentication is off and the user does not exist.
            return KeyRanges.All;
        }
    }

    /// <summary>The store's options without credentials.</summary>
    public static EtcdClientOptions WithoutUser(EtcdClientOptions store) => new()
    {
        Endpoints = [.. store.Endpoints],
        Tls = store.Tls,
        Namespace = store.Namespace,
    };

    /// <summary>The id of a person's session.</summary>
    public static string? SessionOf(ClaimsPrincipal person) => person.FindFirstValue(ClaimTypes.Sid);

    public async ValueTask DisposeAsync()
    {
        if (_client is not null)
            await _client.DisposeAsync();
    }

    private async Task<KeyRanges> FindRangesAsync(string user, EtcdPermissionType access, CancellationToken cancellationToken)
    {
        IReadOnlyList<string> roles = await Client.Auth.GetUserRolesAsync(user, cancellationToken: cancellationToken);
        if (roles.Contains(RootRole))
            return KeyRanges.All;

        var ranges = new List<EtcdRange>();
        foreach (string role in roles)
        {
            ranges.AddRange((await Client.Auth.GetPermissionsAsync(role, cancellationToken: cancellationToken))
                .Where(p => p.Type == access || p.Type == EtcdPermissionType.ReadWrite).Select(static p => p.Range));
        }

        return new KeyRanges(ranges);
    }
}
