namespace Etcd.Configuration;

/// <summary>No setting was written, because that would have overwritten another change.</summary>
public sealed class EtcdSettingsConflictException : Exception
{
    private const int KeysShown = 5;

    /// <summary>Creates an exception, for example in a test.</summary>
    /// <param name="keys">The keys that were changed.</param>
    /// <param name="revision">The revision after which they were changed.</param>
    public EtcdSettingsConflictException(IReadOnlyList<string> keys, long revision)
        : base($"Nothing was written: {string.Join(", ", keys.Take(KeysShown).Select(key => $"'{key}'"))}"
            + $"{(keys.Count > KeysShown ? $" and {keys.Count - KeysShown} more" : "")} changed after revision {revision}.") => Keys = keys;

    /// <summary>The keys that were changed, or the prefix if other writers won every attempt to commit.</summary>
    public IReadOnlyList<string> Keys { get; }
}
