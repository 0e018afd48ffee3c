namespace Etcd.Client;

/// <summary>Options for a conditional put or delete.</summary>
public sealed record EtcdOptimisticOptions : EtcdCallOptions
{
    /// <summary>The lease to attach to the key; none by default. For puts only.</summary>
    public EtcdLeaseId Lease { get; init; }

    /// <summary>Whether to read the current key, in the same transaction, if the condition fails. False by default.</summary>
    public bool GetOnFailure { get; init; }
}

/// <summary>The result of a conditional put or delete.</summary>
/// <param name="Header">The member that responded. Its revision is the change's, or the store's if nothing was changed.</param>
/// <param name="Succeeded">Whether the key was unchanged, so that the put or delete was carried out.</param>
/// <param name="Current">
/// The current key if the condition failed and <see cref="EtcdOptimisticOptions.GetOnFailure"/> was set; null if it does not exist.
/// </param>
public readonly record struct EtcdOptimisticResult(EtcdHeader Header, bool Succeeded, EtcdKeyValue? Current)
{
    /// <summary>The revision of the change. Pass it as the expected revision of the next one.</summary>
    public long Revision => Header.Revision;
}

/// <summary>Selects a part of a listing.</summary>
public sealed record EtcdListPartOptions : EtcdCallOptions
{
    /// <summary>The revision to list at; 0 (the default) for the latest. For later parts, pass the first part's revision.</summary>
    public long Revision { get; init; }

    /// <summary>The maximum number of keys; 0 (the default) for no limit.</summary>
    public long Limit { get; init; }

    /// <summary>Where to continue: <see cref="EtcdListPart.Continue"/> of the previous part. Null (the default) to start at the beginning.</summary>
    public EtcdKey? Continue { get; init; }
}

/// <summary>A part of a listing.</summary>
/// <param name="Revision">The revision of the listing. Pass it in the options for the next part.</param>
/// <param name="Items">The keys, in order.</param>
/// <param name="Count">The number of keys from here to the end, including these.</param>
/// <param name="Continue">Where the next part starts; null if this is the last.</param>
public sealed record EtcdListPart(long Revision, IReadOnlyList<EtcdKeyValue> Items, long Count, EtcdKey? Continue);
