using Etcd.Server.Membership;
using Etcd.Server.Raft;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Snapshots.State;

/// <summary>The members according to a checkpoint of the store, before it is loaded.</summary>
internal static class StoredMembers
{
    /// <summary>The voters and learners.</summary>
    /// <param name="meta">The checkpoint's state other than keys.</param>
    /// <exception cref="InvalidDataException">A member's record is corrupt.</exception>
    public static ConfState Configuration(IEnumerable<MetaRecord> meta)
    {
        Member[] members = [.. meta.Where(r => r.Bucket == StateBuckets.Members).Select(Decode).OrderBy(m => m.Id.Value)];
        return new ConfState([.. members.Where(m => !m.IsLearner).Select(m => m.Id)], [.. members.Where(m => m.IsLearner).Select(m => m.Id)]);
    }

    private static Member Decode(MetaRecord record)
    {
        try
        {
            return MemberJson.Decode(record.Value);
        }
        catch (System.Text.Json.JsonException e)
        {
            throw new InvalidDataException($"the record of member {System.Text.Encoding.Latin1.GetString(record.Key)}: {e.Message}", e);
        }
    }
}
