using Grpc.Core;

namespace Etcd.Client;

/// <summary>The gRPC headers for one token, created once and shared by all calls. Safe for concurrent use.</summary>
internal sealed class CallHeaders
{
    private const string TokenKey = "token";
    private const string AuthorizationKey = "authorization";
    private const string RequireLeaderKey = "hasleader";
    private const string ApiVersionKey = "client-api-version";
    private const string ApiVersion = "3.7";

    private readonly Metadata _plain;
    private readonly Metadata _requiringLeader;
    private readonly TaskCompletionSource _replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public CallHeaders(string? token)
    {
        (Token, Lifetime) = (token, TokenLifetime.Of(token));
        _plain = Create();
        _requiringLeader = Create();
        _requiringLeader.Add(RequireLeaderKey, "true");
    }

    public string? Token { get; }

    /// <summary>The token's lifetime; null unless the token comes from an external issuer.</summary>
    public TokenLifetime? Lifetime { get; }

    /// <summary>Whether the token is a JWT of the cluster, which any change to users or roles permanently invalidates.</summary>
    public bool HasAuthRevision => Lifetime is null && Token.AsSpan().Count('.') == 2;

    /// <summary>Completes when calls use a newer token.</summary>
    public Task Replaced => _replaced.Task;

    public void MarkReplaced() => _replaced.TrySetResult();

    /// <summary>
    /// Calls <paramref name="move"/> when an external token is replaced, because a stream that uses such a token ends at its expiry.
    /// </summary>
    public void WhenReplaced(Action move, CancellationToken ended)
    {
        if (Lifetime is not null)
            _ = Replaced.ContinueWith(_ => move(), ended, TaskContinuationOptions.None, TaskScheduler.Default);
    }

    public Metadata For(bool requireLeader) => requireLeader ? _requiringLeader : _plain;

    private Metadata Create()
    {
        var headers = new Metadata { { ApiVersionKey, ApiVersion } };
        // An external token is about a kilobyte long, so it goes into a well-known header, whose string Kestrel reuses.
        if (Token is not null)
            headers.Add(Lifetime is null ? TokenKey : AuthorizationKey, Token);
        return headers;
    }
}
