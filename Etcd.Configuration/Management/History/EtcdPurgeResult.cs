namespace Etcd.Configuration;

/// <summary>The result of <see cref="EtcdSettingsStore.PurgeAsync"/>: what was removed, and what could not be.</summary>
public sealed class EtcdPurgeResult
{
    internal EtcdPurgeResult(long revision, IReadOnlyList<string> keys, IReadOnlyList<string> keysInClear, IReadOnlyList<string> deniedPrefixes) =>
        (Revision, Keys, KeysInClear, DeniedPrefixes) = (revision, keys, keysInClear, deniedPrefixes);

    /// <summary>The revision to compact to. Earlier ones still have the values.</summary>
    public long Revision { get; }

    /// <summary>The keys whose old values were removed.</summary>
    public IReadOnlyList<string> Keys { get; }

    /// <summary>The selected keys whose current value looks like a secret, and is not sealed.</summary>
    public IReadOnlyList<string> KeysInClear { get; }

    /// <summary>Other keys that have, or had, a value that contains a purged secret. Only the histories that the purge reads are searched.</summary>
    public IReadOnlyList<string> KeysWithCopies { get; internal init; } = [];

    /// <summary>The histories of enclosing folders that the user may not read or write. Unless this is empty, the purge may be incomplete.</summary>
    public IReadOnlyList<string> DeniedPrefixes { get; }
}
