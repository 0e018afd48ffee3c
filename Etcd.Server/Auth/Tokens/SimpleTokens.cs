using System.Collections.Concurrent;
using System.Globalization;
using Etcd.Server.Primitives;

namespace Etcd.Server.Auth.Tokens;

/// <summary>
/// Tokens stored by the members: 16 random letters, a dot, and the index just before the entry that signed the user in, such as
/// <c>sJqKLuEVgNoRtWye.41</c> for entry 42. (etcd uses its database's index while it applies the entry; members of both kinds
/// must produce the same token.) Every member that applies the entry knows the token, until it has not been used there for its
/// lifetime or the member restarts. Thread-safe.
/// </summary>
internal sealed class SimpleTokens : ITokenProvider
{
    private const int PrefixLength = 16;
    private const int TokenBytes = 256;
    // etcd's simpleTokenTTLResolution. Expired tokens are refused even before they are removed.
    private static readonly TimeSpan Sweep = TimeSpan.FromSeconds(1);

    private const string Letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

    private readonly ConcurrentDictionary<string, Holder> _holders = new(StringComparer.Ordinal);
    private readonly TimeProvider _clock;
    private readonly long _lifetime;
    private readonly Func<int, int> _random;
    private readonly LogIndex _replayed;
    private long _checkedAt;

    /// <summary>Creates an empty set of tokens.</summary>
    /// <param name="clock">The clock.</param>
    /// <param name="lifetime">The lifetime of an unused token (--auth-token-ttl); zero for the default of 300 s.</param>
    /// <param name="random">Returns an unpredictable number below its argument.</param>
    /// <param name="replayed">The last entry replayed at a start: sign-ins up to there are in the past and get no token.</param>
    public SimpleTokens(TimeProvider clock, TimeSpan lifetime, Func<int, int> random, LogIndex replayed = default)
    {
        ArgumentNullException.ThrowIfNull(clock);
        _clock = clock;
        _lifetime = (long)((lifetime > TimeSpan.Zero ? lifetime : Limits.SimpleTokenLifetime).TotalSeconds * clock.TimestampFrequency);
        _random = random;
        _replayed = replayed;
    }

    public int Count => _holders.Count;

    /// <summary>Beyond this, the least recently used tokens expire early. Their clients sign in again.</summary>
    public long BytesMax { get; init; } = long.MaxValue;

    /// <inheritdoc/>
    public string NewPrefix() => string.Create(PrefixLength, _random, static (letters, random) =>
    {
        for (int i = 0; i < letters.Length; i++)
            letters[i] = Letters[random(Letters.Length)];
    });

    /// <inheritdoc/>
    public string? Assign(string username, string prefix, LogIndex index)
    {
        string token = string.Create(CultureInfo.InvariantCulture, $"{prefix}.{index.Value - 1}");
        if (index > _replayed)
            _holders[token] = new Holder(username, _clock.GetTimestamp() + _lifetime);

        return token;
    }

    /// <summary>Never called: the log has already issued the token.</summary>
    public string Sign(string username, ulong revision) => throw new InvariantException("a simple token is given by the log");

    /// <inheritdoc/>
    public LogIndex OriginOf(string token)
    {
        ArgumentNullException.ThrowIfNull(token);
        int dot = token.IndexOf('.', StringComparison.Ordinal);
        return dot >= 0 && ulong.TryParse(token.AsSpan(dot + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ulong before) && before < ulong.MaxValue
            ? new LogIndex(before + 1)
            : LogIndex.Zero;
    }

    /// <inheritdoc/>
    public bool TryFind(string token, ulong revision, out AuthInfo who)
    {
        long now = _clock.GetTimestamp();
        if (_holders.TryGetValue(token, out Holder? holder) && holder.UseAt(now, now + _lifetime))
        {
            who = new AuthInfo(holder.Username, revision);
            return true;
        }

        who = AuthInfo.Anonymous;
        return false;
    }

    /// <summary>The time since one of a user's tokens was last used here; null if there is none.</summary>
    public TimeSpan? IdleTimeOf(string username, Func<string, bool> counts) =>
        _holders.Where(pair => pair.Value.Username == username && counts(pair.Key))
            .Min(pair => (TimeSpan?)_clock.GetElapsedTime(pair.Value.Expiry - _lifetime));

    /// <inheritdoc/>
    public void InvalidateUser(string username)
    {
        foreach ((string token, Holder holder) in _holders)
        {
            if (holder.Username == username)
                _holders.TryRemove(token, out _);
        }
    }

    /// <inheritdoc/>
    public void Clear() => _holders.Clear();

    /// <inheritdoc/>
    public void RemoveExpired()
    {
        long now = _clock.GetTimestamp();
        if (_clock.GetElapsedTime(_checkedAt, now) < Sweep)
            return;

        _checkedAt = now;
        foreach ((string token, Holder holder) in _holders)
        {
            if (holder.IsExpiredAt(now))
                _holders.TryRemove(token, out _);
        }

        if (_holders.Count - (BytesMax / TokenBytes) is > 0 and var excess)
        {
            foreach ((string token, _) in _holders.ToArray().OrderBy(static pair => pair.Value.Expiry).Take((int)excess))
                _holders.TryRemove(token, out _);
        }
    }

    private sealed class Holder(string username, long expiry)
    {
        private long _expiry = expiry;

        public string Username { get; } = username;

        public long Expiry => Volatile.Read(ref _expiry);

        public bool IsExpiredAt(long now) => Expiry < now;

        public bool UseAt(long now, long expiry)
        {
            if (IsExpiredAt(now))
                return false;

            Volatile.Write(ref _expiry, expiry);
            return true;
        }
    }
}
