namespace Etcd.Client;

/// <summary>Determines who holds a lock and who waits for it, by the same rules as the lock's <see cref="WaitQueue"/>.</summary>
internal static class LockInfoBuilder
{
    /// <param name="own">The keys that were recognized as belonging to the lock, oldest first, with their values.</param>
    /// <param name="folder">All keys below the lock's name that are not newer than the recognized ones.</param>
    public static EtcdLockInfo Describe((LockKey Form, EtcdKeyValue Stored)[] own, IReadOnlyList<EtcdKeyValue> folder)
    {
        (EtcdKey name, EtcdLockKind kind, _, _) = own[0].Form;
        LockHolder?[] holders = [.. own.Select(key => LockHolder.Parse(key.Stored.Value))];
        if (kind == EtcdLockKind.Mutex && IsElection(name, own.Select((key, i) => holders[i] is null && !key.Stored.Value.IsEmpty)))
            kind = EtcdLockKind.Election;
        int? places = kind == EtcdLockKind.Semaphore ? holders.Select(holder => holder?.Places).FirstOrDefault(count => count is not null) : null;
        HashSet<(EtcdKey, long)> known = [.. own.Select(key => (key.Stored.Key, key.Stored.CreateRevision))];
        IEnumerable<EtcdLockEntry> others =
            from key in folder
            where !known.Contains((key.Key, key.CreateRevision)) && !(kind == EtcdLockKind.Mutex && key.Key.Span[(name.Length + 1)..].Contains((byte)'/'))
            select new EtcdLockEntry(key.Key, key.Lease, key.CreateRevision, EtcdLockState.Blocking, IsReader: false, Owner: "", RequestedAt: null);
        EtcdLockEntry[] entries = [.. own.Select((key, i) => new EtcdLockEntry(
            key.Stored.Key,
            key.Stored.Lease,
            key.Stored.CreateRevision,
            kind == EtcdLockKind.Semaphore && places is null ? EtcdLockState.Unknown : EtcdLockState.Waiting,
            key.Form.IsReader,
            holders[i]?.ToString() ?? key.Stored.Value.ToString(),
            holders[i]?.Requested)).Concat(others).OrderBy(entry => entry.FencingRevision)];

        EtcdKey writers = name.Append("/write/");
        bool isBehindWriter = false;
        for (int i = 0; i < entries.Length; i++)
        {
            if (entries[i].State != EtcdLockState.Blocking && (entries[i].IsReader ? !isBehindWriter : i < (places ?? 1)))
                entries[i] = entries[i] with { State = EtcdLockState.Holding };
            isBehindWriter |= entries[i].Key.StartsWith(writers);
        }

        return new EtcdLockInfo(name, kind, places, entries);
    }

    // Below "locks" and "elections", the prefix decides. Elsewhere, it is an election if every value is a proclamation, that is,
    // neither empty nor a holder's description.
    private static bool IsElection(EtcdKey name, IEnumerable<bool> hasOtherValue) =>
        name.ToString().Split('/').SkipLast(1).FirstOrDefault(folder => folder is "locks" or "elections") is { } known
            ? known == "elections"
            : hasOtherValue.All(static has => has);
}
