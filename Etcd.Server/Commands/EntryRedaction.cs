using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Auth;
using Etcd.Server.Raft;
using Google.Protobuf;

namespace Etcd.Server.Commands;

/// <summary>
/// Removes tokens and plaintext passwords from entries for the archive, without changing the state that they replay to.
/// Invariant: a redacted entry is never a normal entry with data. Every release compares such entries with its own log, and
/// would mistake a difference for another cluster.
/// </summary>
internal static class EntryRedaction
{
    // Not one of raftpb's types. Every release replays an archived entry of an unknown type as a normal one.
    private const EntryType Rewritten = (EntryType)100;

    /// <summary>The entry without its credential; null if it has none.</summary>
    public static Entry? Redacted(this Entry entry) => entry.Type != EntryType.Normal ? null : CommandReader.PeekField(entry.Data.Span) switch
    {
        // A sign-in changes no stored state. Blanking only its secret would replay to a token that anyone can guess.
        CommandFields.Authenticate => entry with { Data = default },
        CommandFields.AuthUserAdd or CommandFields.AuthUserChangePassword => WithoutPassword(entry),
        _ => null,
    };

    // etcd before 3.5 logs every password. Later versions log those that they do not use.
    private static Entry? WithoutPassword(Entry entry)
    {
        InternalRaftRequest request;
        try
        {
            request = InternalRaftRequest.Parser.ParseKnown(entry.Data.Span);
        }
        catch (InvalidProtocolBufferException)
        {
            // The state machine denied this entry without parsing it. It must not stop the archive.
            return null;
        }

        if (request.AuthUserAdd is { Password.Length: > 0 } add)
            (add.HashedPassword, add.Password) = (add.Options is { NoPassword: true } ? "" : Hash(add.Name, add.Password, add.HashedPassword), "");
        else if (request.AuthUserChangePassword is { Password.Length: > 0 } change)
            (change.HashedPassword, change.Password) = (Hash(change.Name, change.Password, change.HashedPassword), "");
        else
            return null;

        return entry with { Type = Rewritten, Data = request.ToByteArray() };

        string Hash(string name, string password, string hashed) => hashed.Length > 0
            ? hashed
            : Convert.ToBase64String(PasswordHash.MakeForOldEntry(password, PasswordHash.CostDefault, name, entry.Index.Value));
    }
}
