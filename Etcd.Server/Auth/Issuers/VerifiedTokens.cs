using System.Collections.Concurrent;
using Etcd.Server.Primitives;

namespace Etcd.Server.Auth.Issuers;

/// <summary>Caches the tokens that were verified under one set of rules and keys. It is cleared when it is full. Thread-safe.</summary>
internal sealed class VerifiedTokens(long bytesMax)
{
    private readonly ConcurrentDictionary<string, ExternalIdentity> _tokens = new(new BySignature());
    private readonly Lock _gate = new();
    private long _bytes;

    /// <summary>Completed when the rules or keys change.</summary>
    public TaskCompletionSource Outdated { get; } = TaskSource.New();

    /// <summary>Returns the identity of a cached token, which may have expired since.</summary>
    public ExternalIdentity? Find(string token) => _tokens.TryGetValue(token, out ExternalIdentity? identity) ? identity : null;

    public void Add(ExternalIdentity identity)
    {
        long bytes = 256 + (8L * identity.Users.Count) + (2L * (identity.Token.Value.Length + identity.Subject.Length + (identity.Name?.Length ?? 0)));
        lock (_gate)
        {
            if (_bytes + bytes > bytesMax)
            {
                _tokens.Clear();
                _bytes = 0;
            }

            _bytes += _tokens.TryAdd(identity.Token.Value, identity) ? bytes : 0;
        }
    }

    // Hashes only the end of the signature. Hashing the whole token would cost more than the rest of a call's authentication.
    private sealed class BySignature : IEqualityComparer<string>
    {
        public bool Equals(string? x, string? y) => x == y;

        public int GetHashCode(string token) => string.GetHashCode(token.AsSpan(Math.Max(0, token.Length - 24)));
    }
}
