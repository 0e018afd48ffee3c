using System.Security.Claims;
using System.Security.Cryptography.X509Certificates;
using Etcd.Browser.Permissions;
using Etcd.Browser.SignIn;
using Etcd.Browser.Times;
using Etcd.Client;
using Etcd.Protocol.Errors;
using Microsoft.AspNetCore.Components.Authorization;

namespace Etcd.Browser.Stores;

/// <summary>The current visitor's connection to the cluster, with their identity and permissions. Each open page has its own.</summary>
internal sealed class Store(EtcdBrowserOptions options, Sessions sessions, AuthenticationStateProvider people, ILoggerFactory log) : IAsyncDisposable
{
    /// <summary>The name by which the holder of an external token asks for its own roles.</summary>
    public const string UserOfToken = "";

    // A page that stays blank for longer than this seems broken.
    private static readonly EtcdRangeOptions Question = new() { CountOnly = true, Serializable = true, Timeout = TimeSpan.FromSeconds(5) };

    // etcd writes each request for roles to its Raft log.
    private static readonly TimeSpan AccessIntervalOfEtcd = TimeSpan.FromSeconds(15);

    private EtcdClient? _client;
    private EtcdClientOptions? _connection;
    private Session? _session;

    // The revision of users and roles that Access reflects.
    private ulong? _authRevision;

    // The user whose roles are followed; null for none.
    private string? _accessUser;

    /// <summary>The client.</summary>
    public EtcdClient Client => _client ?? throw new InvalidOperationException("The store was not opened.");

    /// <summary>A client that denies forbidden reads locally, for APIs that also read keys other than the requested ones.</summary>
    public IEtcdClient PermittedClient => field ??= new PermittedClient(Client, () => Access);

    /// <summary>How the client connects, for work that outlives the page.</summary>
    public EtcdClientOptions Connection => _connection ?? throw new InvalidOperationException("The store was not opened.");

    /// <summary>The etcd user, or the person after single sign-on; null if the store does not ask.</summary>
    public string? User { get; private set; }

    /// <summary>The token from single sign-on.</summary>
    public SessionToken? Token { get; private set; }

    /// <summary>Whether the program was started with the user, so that nobody signs in.</summary>
    public bool IsSharedUser { get; private set; }

    /// <summary>Whether the visitor has signed in or shares the program's user, even if the store cannot confirm that now.</summary>
    public bool HasCredentials => _session is not null || IsSharedUser;

    /// <summary>Whether the visitor has signed in with a user of their own.</summary>
    public bool IsSignedIn => User is not null && !IsSharedUser;

    /// <summary>Whether the cluster no longer accepts the credentials with which the page was opened. That lasts until a reload.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>The name that a visitor who is not signed in has typed.</summary>
    public string? VisitorName { get; set; }

    /// <summary>The name for the settings history.</summary>
    public string Author => string.IsNullOrWhiteSpace(VisitorName) ? User ?? "anonymous" : VisitorName.Trim();

    /// <summary>What the person may do.</summary>
    public Access Access { get; private set; } = Access.None;

    /// <summary>Incremented when users or roles may have changed. The layout cascades it under its name.</summary>
    public int AccessVersion { get; private set; }

    /// <summary>The pause between two calls of <see cref="RefreshAccessAsync"/>; null for the usual one.</summary>
    public TimeSpan? AccessInterval { get; private set; }

    /// <summary>The keys that the person may read.</summary>
    public KeyRanges Readable => Access.Readable;

    /// <summary>The users as whom the person's token may act.</summary>
    public IReadOnlyList<string> TokenUsers { get; private set; } = [];

    /// <summary>Cancelled when the person signs out.</summary>
    public CancellationToken SignedOut { get; private set; }

    /// <summary>Connects as the person who has opened the page.</summary>
    /// <returns>Whether the store accepts that. If not, the person has to sign in.</returns>
    /// <exception cref="EtcdException">The store cannot be reached.</exception>
    public async Task<bool> OpenAsync(CancellationToken cancellationToken)
    {
        Session? session = _session = sessions.Find(SessionOf((await people.GetAuthenticationStateAsync()).User));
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
            string? user = session?.Name ?? own.Username;
            if (user is null)
                await AdmitVisitorAsync(cancellationToken);
            else
                await ReadAccessAsync(Token is null ? user : UserOfToken, cancellationToken);

            // Unlike this project's server, etcd lacks RevisionAt.
            if (_accessUser is not null && await new RevisionClock(_client).AskAsync(0, cancellationToken) is null)
                AccessInterval = AccessIntervalOfEtcd;

            User = user;
            return true;
        }
        catch (EtcdException e)
            when (e.ErrorId is EtcdErrorId.UserEmpty or EtcdErrorId.AuthFailed or EtcdErrorId.InvalidAuthToken or EtcdErrorId.PermissionDenied
                or EtcdErrorId.UserNotFound || Token?.Problem is not null)
        {
            session?.IsRefused = true;
            return false;
        }
    }

    /// <summary>Updates <see cref="Access"/> if users or roles have changed.</summary>
    public async Task RefreshAccessAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (_accessUser is not null && Token?.Problem is null)
                await ReadAccessAsync(_accessUser, cancellationToken);
        }
        catch (EtcdException e)
        {
            // The page's own requests report any other cause. A token from a file or from single sign-on can be renewed.
            IsRefused = e.ErrorId == EtcdErrorId.AuthFailed || (e.ErrorId == EtcdErrorId.InvalidAuthToken && Connection.Token is not null);
        }
    }

    /// <summary>Sets the user for the pages that the person opens from now on.</summary>
    public void ChooseUser(string user) => _session!.Connection = Copy(Connection, user);

    /// <summary>Copies the options that this program sets.</summary>
    public static EtcdClientOptions Copy(EtcdClientOptions connection, string? user)
    {
        EtcdClientOptions copy = WithoutUser(connection);
        (copy.Username, copy.Password, copy.PasswordFile) = (user, connection.Password, connection.PasswordFile);
        (copy.Token, copy.TokenFile, copy.TokenProvider) = (connection.Token, connection.TokenFile, connection.TokenProvider);
        return copy;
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

    /// <summary>A visitor without a name is admitted if the store lets this program read any key.</summary>
    private async Task AdmitVisitorAsync(CancellationToken cancellationToken)
    {
        await Client.Kv.GetRangeAsync(EtcdRange.Single("\0"), Question, cancellationToken);
        Access = Access.Full;
        try
        {
            if ((Connection.Token ?? Connection.TokenFile) is not null)
                await ReadAccessAsync(UserOfToken, cancellationToken);
            else if (Connection.Tls?.CertFile is { } file)
                await ReadAccessAsync(CommonNameOf(file), cancellationToken);
        }
        catch (EtcdAuthException)
        {
            // A simple token does not identify its user.
        }

        static string CommonNameOf(string file)
        {
            using var certificate = X509Certificate2.CreateFromPem(File.ReadAllText(file));
            return certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
        }
    }

    private async Task ReadAccessAsync(string user, CancellationToken cancellationToken)
    {
        EtcdAuthStatus? status = null;
        try
        {
            status = await Client.Auth.GetStatusAsync(Question, cancellationToken);
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            // Older etcd releases return the auth status only to root. A denial means that authentication is enabled.
        }

        // Enabling authentication does not advance the revision.
        ulong? revision = status is { IsEnabled: false } ? 0 : status?.Revision;
        // A renewed token may match other rules.
        IReadOnlyList<string> users = Token is null ? [] : await Client.GetTokenUsersAsync(cancellationToken);
        if (revision is null || revision != _authRevision || !users.SequenceEqual(TokenUsers))
        {
            Access = revision == 0 ? Access.Full : await Access.ReadAsync(Client.Auth, user, Connection.Namespace ?? "", cancellationToken);
            AccessVersion++;
        }

        (_accessUser, _authRevision, TokenUsers) = (user, revision, users);
    }
}
