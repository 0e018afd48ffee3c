using System.Collections.Concurrent;
using System.Text;
using Etcd.Server.Auth;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Provisioning;

/// <summary>
/// Hashes and compares the passwords of managed users, and caches each comparison. Blocks the calling thread. Thread-safe.
/// </summary>
internal sealed class PasswordHashCache(int cost)
{
    // No version accepts this as a bcrypt hash. etcd's NoPassword option would work too, but cannot be changed without deleting the user.
    private const string Locked = "!";

    private readonly ConcurrentDictionary<(string Hash, Secret Password), bool> _compared = new();

    /// <summary>Returns a hash with a new salt.</summary>
    public string Make(Secret password)
    {
        if (password == ManagedUser.NoPassword)
            return Locked;

        string hash = Encoding.ASCII.GetString(PasswordHash.Make(password.Value, cost));
        _compared[(hash, password)] = true;
        return hash;
    }

    /// <summary>Returns a known hash of the password, or a new one.</summary>
    public string Of(Secret? password) => password is null ? ManagedUserRecord.None
        : _compared.FirstOrDefault(pair => pair.Value && pair.Key.Password == password).Key.Hash ?? Make(password);

    public bool Matches(string hash, Secret? password) => password is null ? hash == ManagedUserRecord.None
        : password == ManagedUser.NoPassword ? hash is Locked or ""
        : _compared.GetOrAdd((hash, password), static pair => PasswordHash.Matches(Encoding.ASCII.GetBytes(pair.Hash), pair.Password.Value));
}
