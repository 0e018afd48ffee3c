namespace Etcd.TestKit.Linearizability;

/// <summary>The kind of a client's request.</summary>
internal enum KvOperationKind
{
    /// <summary>A linearizable read of one key.</summary>
    Get,

    Put,

    /// <summary>A delete of one key.</summary>
    Delete,

    /// <summary>A transaction: if the key's mod_revision is the expected one, put; else get.</summary>
    CompareAndPut,
}

/// <summary>One key as a client sees it.</summary>
/// <param name="Value">The value.</param>
/// <param name="CreateRevision">The revision of its first put since it was last missing.</param>
/// <param name="ModRevision">The revision of its last put.</param>
/// <param name="Version">Puts since it was last missing.</param>
internal sealed record KvEntry(string Value, long CreateRevision, long ModRevision, long Version);

/// <summary>The answer to a call.</summary>
/// <param name="Revision">The header's revision.</param>
/// <param name="Done">Whether a delete found its key, or a transaction's comparison succeeded; true for the others.</param>
/// <param name="Found">The result of a get, or of a transaction whose comparison failed; null if the key is missing.</param>
internal sealed record KvCallResult(long Revision, bool Done, KvEntry? Found);

/// <summary>One call, as observed by the client.</summary>
/// <param name="Kind">What was asked for.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The value to put, unique in the history.</param>
/// <param name="ExpectedModRevision">The revision that a transaction expects; 0 for a missing key.</param>
/// <param name="Invoked">When the call began, on the history's common clock.</param>
/// <param name="Returned">When the answer arrived; null if none did: the operation may be applied sooner, later or never.</param>
/// <param name="Result">The answer; null if none came.</param>
internal sealed record KvOperation(
    KvOperationKind Kind,
    string Key,
    string? Value,
    long ExpectedModRevision,
    long Invoked,
    long? Returned,
    KvCallResult? Result)
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"{Kind} {Key} {Value} expected={ExpectedModRevision} [{Invoked}, {Returned?.ToString(System.Globalization.CultureInfo.InvariantCulture) ?? "unknown"}] -> {Result}";
}

/// <summary>One write, as reported by a watch.</summary>
/// <param name="Revision">Its revision.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The new value; null for a delete.</param>
internal sealed record KvEvent(long Revision, string Key, string? Value);
