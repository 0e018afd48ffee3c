using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Snapshots.OfflineRestore;

/// <summary>
/// The writes after the commit index in the log of a stopped member. Its data directory does not show whether the cluster acknowledged
/// or discarded them, so offline tools report them and let the user choose.
/// </summary>
internal static class UncommittedWrites
{
    public const string FlagName = "uncommitted";
    public const string Include = "include";
    public const string Exclude = "exclude";

    /// <summary>Parses the flag's value: whether to include the writes.</summary>
    /// <exception cref="FormatException">The value is invalid.</exception>
    public static bool ParseChoice(string value) =>
        value is Include or Exclude ? value == Include : throw new FormatException($"--{FlagName} must be {Include} or {Exclude}");

    /// <summary>Whether an entry is certainly committed. All entries of a sole voter are.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="commit">The highest commit index on disk.</param>
    /// <param name="configuration">The membership before the entry.</param>
    /// <param name="self">The log's owner.</param>
    public static bool IsCommitted(in Entry entry, LogIndex commit, ConfState configuration, MemberId self) =>
        entry.Index <= commit || (configuration.Voters is [var only] && only == self);

    /// <summary>Describes the writes among the entries after the commit index; null if there are none.</summary>
    public static string? Describe(IReadOnlyList<Entry> entries)
    {
        string kinds = string.Join(", ", entries.Select(KindOf).OfType<string>().CountBy(kind => kind).Select(k => $"{k.Key}: {k.Value}"));
        return kinds.Length == 0
            ? null
            : $"the log has writes after its commit index {entries[0].Index.Value - 1}, up to index {entries[^1].Index} ({kinds}), "
                + "which may have been acknowledged";
    }

    /// <summary>Says what a command did with the writes, and how to get the opposite.</summary>
    public static string Outcome(bool areIncluded) => areIncluded
        ? $"They are included; --{FlagName}={Exclude} leaves them out"
        : $"They are left out; --{FlagName}={Include} includes them";

    /// <summary>Null for entries that change no user data, such as the empty entry of a new leader.</summary>
    private static string? KindOf(Entry entry) => entry.Type != EntryType.Normal ? null : CommandReader.PeekField(entry.Data.Span) switch
    {
        CommandFields.Put => "puts",
        CommandFields.DeleteRange => "deletes",
        CommandFields.Txn => "transactions",
        CommandFields.Compaction => "compactions",
        CommandFields.LeaseGrant or CommandFields.LeaseRevoke => "lease changes",
        int field when CommandFields.ChangesUsers(field) => "auth changes",
        int field when CommandFields.IsExtension(field) => "restore steps",
        _ => null,
    };
}
