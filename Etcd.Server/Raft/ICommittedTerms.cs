using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>The summary of the committed log that a member compares with its peers'.</summary>
internal interface ICommittedTerms
{
    /// <summary>Adds consecutive committed entries. Known ones are skipped.</summary>
    void Add(ReadOnlySpan<Entry> entries);

    /// <summary>Adds the entries of a snapshot, as its <see cref="Snapshot.SenderTerms"/> describe them.</summary>
    void AddSnapshot(Snapshot snapshot);

    /// <summary>The newest terms that a peer with the same history had committed when it last connected, oldest first.</summary>
    TermSpan[] CommittedAt(MemberId peer);
}
