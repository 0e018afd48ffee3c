using Etcd.Protocol.Wire;
using Etcd.Server.Commands;
using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Wal;

namespace Etcd.Server.DataDirectory.TakeOver;

/// <summary>
/// The log's information about the position of etcd's database. The members come from the log, because after a restore by 3.5 the database's
/// confState is still that of the previous cluster, and its other records are incomplete (<see cref="MembershipReplay"/>). etcd 3.5 does the
/// same: it starts from its newest .snap file and follows the log from there.
/// </summary>
/// <param name="TermAtIndex">The term of the entry at that position.</param>
/// <param name="Membership">The members at that position.</param>
/// <param name="End">The last entry of the log.</param>
internal sealed record EtcdLogState(Term TermAtIndex, ClusterState.Snapshot Membership, LogIndex End)
{
    /// <summary>Whether the log has a record of a state. It may then continue from that state instead of starting empty.</summary>
    public required bool HasOrigin { get; init; }

    /// <summary>Number of puts between that position and the one of the member's own store.</summary>
    public required long PutsUntilOwn { get; init; }

    /// <summary>Reads the log, and checks that this server can continue it.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="folders">The member's folders.</param>
    /// <param name="index">The database's position.</param>
    /// <param name="known">The members according to the database, used if nothing else names them.</param>
    /// <param name="own">The position of the member's own store; zero if there is none.</param>
    /// <exception cref="TakeOverException">The log does not continue there without a gap, or has entries unknown to this server.</exception>
    public static EtcdLogState Read(IFileSystem files, MemberFolders folders, LogIndex index, IReadOnlyList<Member> known, LogIndex own)
    {
        WalContent log;
        WalSnapshotMark mark;
        long puts = 0;
        try
        {
            mark = WriteAheadLog.ValidSnapshots(files, folders.Wal).Where(m => m.Index <= index).MaxBy(static m => m.Index)
                ?? WalSnapshotMark.Beginning;
            log = WriteAheadLog.Read(files, folders.Wal, mark, e =>
            {
                puts += e.Index > index && e.Index <= own && e.Type == EntryType.Normal && CommandReader.PeekField(e.Data.Span) == CommandFields.Put ? 1 : 0;
                return IsOfInterest(e, index);
            });
        }
        catch (WalException e)
        {
            throw Refuse($"the log in {folders.Wal} cannot be read up to etcd's database: {e.Message}", e);
        }

        LogIndex end = new(mark.Index.Value + (ulong)log.Entries.Count);
        if (end < index)
            throw Refuse($"the log in {folders.Wal} ends at index {end}, but etcd's database is at {index}: the log was truncated");

        ClusterState.Snapshot before = MembershipAt(new SnapshotDirectory(files, folders.Snapshots), mark, known, out bool hasClientsKeys);
        if (hasClientsKeys || log.Entries.Exists(IsClients))
        {
            throw new TakeOverException(
                "the data directory has keys of the v2 API (--enable-v2), which this server does not support",
                "Start etcd 3.5 on the directory, copy the v2 keys that you need (ETCDCTL_API=2 etcdctl ls --recursive lists them), and delete all of them");
        }

        RequireKnown(folders, log.Entries.Where(e => e.Index > index));
        Entry[] until = [.. log.Entries.Take((int)(index.Value - mark.Index.Value))];
        return new EtcdLogState(until.Length > 0 ? until[^1].Term : mark.Term, MembershipReplay.Run(before, until), end)
        {
            HasOrigin = mark.Index != LogIndex.Zero,
            PutsUntilOwn = puts,
        };
    }

    private static TakeOverException Refuse(string cause, Exception? inner = null) => new(
        cause,
        $"Restore a snapshot into a new data directory: {ProgramName.Server} snapshot restore FILE --data-dir NEW. With --skip-hash-check, FILE can be etcd's database, but entries that are only in the log are lost",
        inner);

    // The log's snapshot record decides who votes, if it says so (since 3.5).
    private static ClusterState.Snapshot MembershipAt(
        SnapshotDirectory snapshots, WalSnapshotMark mark, IReadOnlyList<Member> known, out bool hasClientsKeys)
    {
        hasClientsKeys = false;
        if (mark.Index == LogIndex.Zero)
            return new ClusterState.Snapshot([], null, []);

        Snapshot? file = snapshots.Find(mark.Index, mark.Term);
        ClusterState.Snapshot found = (file is null ? null : V2MembershipStore.Decode(file.Data, out hasClientsKeys))
            ?? new ClusterState.Snapshot(known, null, []);
        return (mark.ConfState ?? file?.Configuration) is not { } votes ? found : found with
        {
            Members =
            [
                .. found.Members.Where(m => votes.Voters.Contains(m.Id) || votes.Learners.Contains(m.Id))
                    .Select(m => m with { IsLearner = votes.Learners.Contains(m.Id) }),
            ],
        };
    }

    private static bool IsOfInterest(in Entry entry, LogIndex index) =>
        !entry.Data.IsEmpty && (MembershipReplay.Concerns(entry) || (entry.Index > index && !IsKnown(entry)));

    private static bool IsKnown(in Entry entry) =>
        entry.Type == EntryType.ConfChange
        || (entry.Type == EntryType.Normal
            && CommandReader.PeekField(entry.Data.Span) is var field
            && (field is 0 or LegacyRequest.MethodField || CommandFields.IsKnown(field)));

    private static void RequireKnown(MemberFolders folders, IEnumerable<Entry> entries)
    {
        if (entries.FirstOrDefault(static e => !e.Data.IsEmpty && !IsKnown(e)) is { Data.IsEmpty: false } unknown)
        {
            throw new TakeOverException(
                $"entry {unknown.Index} of the log in {folders.Wal} has a command that this version does not know (type {unknown.Type}, field {CommandReader.PeekField(unknown.Data.Span)})",
                "Start the etcd version that wrote it once more and stop it with SIGTERM, so that its database includes the command");
        }
    }

    private static bool IsClients(Entry entry)
    {
        try
        {
            return entry.Type == EntryType.Normal
                && CommandReader.PeekField(entry.Data.Span) == LegacyRequest.MethodField
                && LegacyRequest.IsClientRequest(entry.Data.Span);
        }
        catch (ProtoFormatException)
        {
            return false;
        }
    }
}
