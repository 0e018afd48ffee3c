namespace Etcd.TestKit.Linearizability;

/// <summary>
/// The specification: the behaviour of a single copy of the store, one operation at a time. Steps can be undone, so that a search can backtrack.
/// </summary>
internal sealed class KvModel(long revision)
{
    private readonly Dictionary<string, KvEntry> _keys = new(StringComparer.Ordinal);

    /// <summary>The revision of the last write.</summary>
    public long Revision { get; private set; } = revision;

    /// <summary>Identifies a state: equal states have equal fingerprints; different ones almost certainly do not.</summary>
    public UInt128 Fingerprint { get; private set; }

    /// <summary>Applies an operation, unless its recorded answer differs from what this state would return.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="undo">The input for <see cref="Undo"/>.</param>
    public bool TryStep(KvOperation operation, out Change undo)
    {
        KvEntry? before = _keys.GetValueOrDefault(operation.Key);
        (KvCallResult result, KvEntry? after) = Specified(operation, before);
        undo = new Change(operation.Key, before, Revision);
        if (operation.Result is { } seen && seen != result)
            return false;

        if (!ReferenceEquals(before, after))
        {
            Set(operation.Key, before, after);
            Revision = result.Revision;
        }

        return true;
    }

    /// <summary>Reverts the last step.</summary>
    public void Undo(in Change undo)
    {
        Set(undo.Key, _keys.GetValueOrDefault(undo.Key), undo.Before);
        Revision = undo.Revision;
    }

    private (KvCallResult Answer, KvEntry? After) Specified(KvOperation operation, KvEntry? before)
    {
        long next = Revision + 1;
        switch (operation.Kind)
        {
            case KvOperationKind.Get:
                return (new KvCallResult(Revision, true, before), before);
            case KvOperationKind.Put:
                return (new KvCallResult(next, true, null), Written(operation, before, next));
            case KvOperationKind.Delete:
                return before is null
                    ? (new KvCallResult(Revision, false, null), null)
                    : (new KvCallResult(next, true, null), null);
            default:
                return (before?.ModRevision ?? 0) == operation.ExpectedModRevision
                    ? (new KvCallResult(next, true, null), Written(operation, before, next))
                    : (new KvCallResult(Revision, false, before), before);
        }
    }

    private static KvEntry Written(KvOperation operation, KvEntry? before, long revision) =>
        new(operation.Value!, before?.CreateRevision ?? revision, revision, (before?.Version ?? 0) + 1);

    private void Set(string key, KvEntry? before, KvEntry? after)
    {
        Fingerprint ^= Print(key, before) ^ Print(key, after);
        if (after is null)
        {
            _keys.Remove(key);
        }
        else
        {
            _keys[key] = after;
        }
    }

    // A key's last revision, with its create revision and version, identifies the put that wrote it.
    private static UInt128 Print(string key, KvEntry? entry)
    {
        if (entry is null)
            return UInt128.Zero;

        ulong text = Fingerprints.Of(key) ^ (Fingerprints.Of(entry.Value) * 31);
        return new UInt128(
            Fingerprints.Mix(text ^ (ulong)entry.ModRevision),
            Fingerprints.Mix(text + ((ulong)entry.CreateRevision * 1_000_003) + ((ulong)entry.Version * 8191)));
    }

    /// <summary>The change that one step made.</summary>
    internal readonly record struct Change(string Key, KvEntry? Before, long Revision);
}
