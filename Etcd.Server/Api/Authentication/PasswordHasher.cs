using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Auth;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Authentication;

/// <summary>
/// Hashes and compares passwords, which takes tens of milliseconds of CPU time each. Of either, at most one less than there are cores run
/// at a time, so that other requests get served, and only as many wait as can be answered in time. Thread-safe.
/// <para>A correct password is remembered for its hash, as an HMAC under a key that never leaves the process: repeated sign-ins pay the
/// cost once. A changed password has a new hash and is compared again. Concurrent logins with the same hash and password share one
/// check.</para>
/// </summary>
internal sealed class PasswordHasher : IDisposable
{
    // Users who sign in repeatedly. Beyond this, entries are dropped, which only costs time.
    private const int RememberedMax = 4096;

    // Beyond this: "too many requests". At the default cost, about what one core can do within etcd's request timeout.
    private const int WaitingMax = 128;

    private readonly SemaphoreSlim _hashing = new(Math.Max(1, Environment.ProcessorCount - 1));
    private readonly SemaphoreSlim _comparing = new(Math.Max(1, Environment.ProcessorCount - 1));
    private int _waiting;
    private readonly Dictionary<string, byte[]> _right = new(StringComparer.Ordinal);
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly int _cost;

    // The checks in progress, by their HMAC. One that is cancelled or refused yields null.
    private readonly ConcurrentDictionary<string, Task<bool?>> _checks = new(StringComparer.Ordinal);

    public PasswordHasher(int cost) => _cost = cost;

    /// <summary>Hashes a new password.</summary>
    /// <param name="password">The password; the caller has checked its length.</param>
    /// <param name="cancellation">Stops the wait.</param>
    public Task<byte[]> HashAsync(string password, CancellationToken cancellation) =>
        WorkAsync(_hashing, () => PasswordHash.Make(password, _cost), cancellation);

    public async ValueTask<bool> MatchesAsync(byte[] hash, string password, CancellationToken cancellation)
    {
        string name = Encoding.ASCII.GetString(hash);
        byte[] proof = HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes($"{name}\n{password}"));
        if (IsRemembered(name, proof))
            return true;

        string id = Convert.ToHexString(proof);
        var own = new TaskCompletionSource<bool?>(TaskCreationOptions.RunContinuationsAsynchronously);
        while (_checks.GetOrAdd(id, own.Task) is var check && check != own.Task)
        {
            if (await check.WaitAsync(cancellation) is { } shared)
                return shared;
        }

        bool? right = null;
        try
        {
            // Another check may have ended since the first lookup.
            right = IsRemembered(name, proof) || await WorkAsync(_comparing, () => PasswordHash.Matches(hash, password), cancellation);
            if (right.Value)
                Remember(name, proof);

            return right.Value;
        }
        finally
        {
            _checks.TryRemove(id, out _);
            own.SetResult(right);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _hashing.Dispose();
        _comparing.Dispose();
    }

    /// <summary>Counts the calls that are refused because too many wait.</summary>
    public Refusals? Refusals { private get; init; }

    private async Task<T> WorkAsync<T>(SemaphoreSlim seats, Func<T> work, CancellationToken cancellation)
    {
        if (Interlocked.Increment(ref _waiting) > WaitingMax)
        {
            Interlocked.Decrement(ref _waiting);
            throw (Refusals?.Refuse(Refusal.Passwords, "bcrypt") ?? EtcdErrors.TooManyRequests).ToException();
        }

        try
        {
            await seats.WaitAsync(cancellation);
            try
            {
                return await LongWork.RunAsync(work, CancellationToken.None);
            }
            finally
            {
                seats.Release();
            }
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
    }

    private bool IsRemembered(string hash, byte[] proof)
    {
        lock (_right)
            return _right.TryGetValue(hash, out byte[]? known) && CryptographicOperations.FixedTimeEquals(known, proof);
    }

    private void Remember(string hash, byte[] proof)
    {
        lock (_right)
        {
            if (_right.Count >= RememberedMax && !_right.ContainsKey(hash))
                _right.Clear();

            _right[hash] = proof;
        }
    }
}
