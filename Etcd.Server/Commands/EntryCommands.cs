using Etcd.Server.Raft;

namespace Etcd.Server.Commands;

/// <summary>Extension methods that inspect the command in a log entry.</summary>
internal static class EntryCommands
{
    /// <summary>
    /// Whether the entry holds a command as it was proposed, and not a membership change, a leader's first entry or a redacted
    /// entry.
    /// </summary>
    public static bool IsRequest(this Entry entry) => entry.Type == EntryType.Normal && !entry.Data.IsEmpty;

    /// <summary>
    /// When the entry was proposed, in Unix time; zero for membership changes, a leader's first entry, and requests to etcd
    /// members.
    /// </summary>
    public static long Second(this Entry entry) => entry.IsRequest() ? CommandReader.Read(entry.Data).Second : 0;

    /// <summary>Whether applying it can raise the revision.</summary>
    public static bool MayWrite(this Entry entry) => entry.Type == EntryType.Normal && (entry.IsSwitch()
        || CommandReader.PeekField(entry.Data.Span) is CommandFields.Put or CommandFields.DeleteRange or CommandFields.Txn or CommandFields.LeaseRevoke);

    /// <summary>Whether it restores a prepared state into the running cluster.</summary>
    public static bool IsSwitch(this Entry entry) => entry.Type == EntryType.Normal && CommandFields.IsSwitch(CommandReader.PeekField(entry.Data.Span));
}
