using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>The summary of the committed log that a member compares with its peers'.</summary>
internal interface ICommittedTerms
{
    /// <summary>Adds consecutive committed entries. Known ones are skipped.</summary>
    void Add(ReadOnlySpan<Entry> entries);

    /// <summary>Adds the entries of a snapshot, as its sender has last described them.</summary>
    void AddSnapshot(MemberId sender, LogIndex last);

    /// <summary>How far a peer with the same history had committed when it last connected; zero if unknown.</summary>
    LogIndex CommittedAt(MemberId peer);
}
