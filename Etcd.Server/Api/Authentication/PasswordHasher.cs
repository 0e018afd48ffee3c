using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Etcd.Server.Admission;
using Etcd.Server.Auth;

namespace Etcd.Server.Api.Authentication;

/// <summary>
/// Hashes and compares passwords, which takes tens of milliseconds of CPU time each. Thread-safe.
/// <para>A correct password is remembered for its hash, as an HMAC under a key that never leaves the process: repeated sign-ins pay the
/// cost once. A changed password has a new hash and is compared again. Concurrent logins with the same hash and password share one
/// check.</para>
/// </summary>
internal sealed class PasswordHasher(int cost, RefusalRecorder? refusalRecorder = null)
{
    // The number of correct passwords to remember. Beyond it, the cache is cleared, which only costs time.
    private const int RememberedMax = 4096;

    // The queues are separate, so that a flood of sign-ins cannot keep root from changing a password.
    private readonly HashQueue _hashing = new(refusalRecorder);
    private readonly HashQueue _comparing = new(refusalRecorder);
    private readonly Dictionary<string, byte[]> _verified = new(StringComparer.Ordinal);
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);

    // The checks in progress, by their HMAC. One that is canceled or refused yields null.
    private readonly ConcurrentDictionary<string, Task<bool?>> _checks = new(StringComparer.Ordinal);

    /// <summary>Hashes a new password.</summary>
    /// <param name="password">The password; the caller has checked its length.</param>
    /// <param name="cancellation">Stops the wait.</param>
    public Task<byte[]> HashAsync(string password, CancellationToken cancellation) =>
        _hashing.RunAsync(() => PasswordHash.Make(password, cost), static () => 0, cancellation);

    /// <summary>Returns the index of a hash that the password matches, or -1.</summary>
    /// <param name="hashes">The hashes.</param>
    /// <param name="password">The password.</param>
    /// <param name="rank">The caller's priority in the <see cref="HashQueue"/>.</param>
    /// <param name="cancellation">Stops the wait.</param>
    public async ValueTask<int> FindAsync(string[] hashes, string password, Func<IComparable> rank, CancellationToken cancellation)
    {
        int found = Array.FindIndex(hashes, hash => IsRemembered(hash, ProofOf(hash, password)));
        for (int i = 0; found < 0 && i < hashes.Length; i++)
            found = await MatchesAsync(hashes[i], password, rank, cancellation) ? i : -1;

        return found;
    }

    private byte[] ProofOf(string hash, string password) => HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes($"{hash}\n{password}"));

    private async ValueTask<bool> MatchesAsync(string hash, string password, Func<IComparable> rank, CancellationToken cancellation)
    {
        byte[] proof = ProofOf(hash, password);
        string id = Convert.ToHexString(proof);
        var own = new TaskCompletionSource<bool?>(TaskCreationOptions.RunContinuationsAsynchronously);
        while (_checks.GetOrAdd(id, own.Task) is var check && check != own.Task)
        {
            if (await check.WaitAsync(cancellation) is { } shared)
                return shared;
        }

        bool? matches = null;
        try
        {
            // Another check may have ended since the first lookup.
            matches = IsRemembered(hash, proof)
                || await _comparing.RunAsync(() => PasswordHash.Matches(Encoding.ASCII.GetBytes(hash), password), rank, cancellation);
            if (matches.Value)
                Remember(hash, proof);

            return matches.Value;
        }
        finally
        {
            _checks.TryRemove(id, out _);
            own.SetResult(matches);
        }
    }

    private bool IsRemembered(string hash, byte[] proof)
    {
        lock (_verified)
            return _verified.TryGetValue(hash, out byte[]? known) && CryptographicOperations.FixedTimeEquals(known, proof);
    }

    private void Remember(string hash, byte[] proof)
    {
        lock (_verified)
        {
            if (_verified.Count >= RememberedMax && !_verified.ContainsKey(hash))
                _verified.Clear();

            _verified[hash] = proof;
        }
    }
}
