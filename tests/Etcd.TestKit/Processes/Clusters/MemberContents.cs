using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Google.Protobuf;
using Grpc.Core;
using Xunit;

namespace Etcd.TestKit.Processes.Clusters;

/// <summary>Reads the data that one member has stored, without asking the others.</summary>
internal static class MemberContents
{
    private static readonly ByteString First = ByteString.CopyFrom(0);

    /// <summary>All keys with their metadata, in order, as of a revision; 0 for the newest.</summary>
    public static async Task<IReadOnlyList<KeyValue>> KeysAsync(ClusterMember member, CancellationToken cancellation, long revision = 0)
    {
        RangeResponse all = await new KV.KVClient(member.Channel).RangeAsync(
            new RangeRequest { Key = First, RangeEnd = First, Serializable = true, Revision = revision }, cancellationToken: cancellation);
        return all.Kvs;
    }

    /// <summary>The hash of all revisions up to the given one; 0 for the newest.</summary>
    public static async Task<HashKVResponse> HashAsync(ClusterMember member, long revision, CancellationToken cancellation) =>
        await new Maintenance.MaintenanceClient(member.Channel).HashKVAsync(
            new HashKVRequest { Revision = revision }, cancellationToken: cancellation);

    /// <summary>Every write from revision 1 to the given one, as reported by a watch.</summary>
    public static async Task<IReadOnlyList<Event>> EventsAsync(ClusterMember member, long last, CancellationToken cancellation)
    {
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call =
            new Watch.WatchClient(member.Channel).Watch(deadline: DateTime.UtcNow + Patience, cancellationToken: cancellation);
        await call.RequestStream.WriteAsync(
            new WatchRequest { CreateRequest = new WatchCreateRequest { Key = First, RangeEnd = First, StartRevision = 1 } }, cancellation);
        var events = new List<Event>();
        while (events.Count == 0 ? last > 1 : events[^1].Kv.ModRevision < last)
        {
            Assert.True(await call.ResponseStream.MoveNext(cancellation), $"{member.Name} ended the watch");
            Assert.False(call.ResponseStream.Current.Canceled, call.ResponseStream.Current.ToString());
            events.AddRange(call.ResponseStream.Current.Events.Where(e => e.Kv.ModRevision <= last));
        }

        return events;
    }

    /// <summary>Waits until all members have applied the same entries, then requires equal keys, history and hash.</summary>
    /// <returns>The revision at which they were compared. A write whose client gave up may still be applied after it.</returns>
    public static async Task<long> RequireEqualAsync(ServerCluster cluster, CancellationToken cancellation)
    {
        await cluster.WaitUntilLevelAsync(cancellation);
        ClusterMember[] active = [.. cluster.Members.Where(m => m.IsActive)];
        long revision = (await Task.WhenAll(active.Select(m => m.AwaitStatusAsync(cancellation)))).Min(s => s.Header.Revision);
        IReadOnlyList<KeyValue> expected = await KeysAsync(active[0], cancellation, revision);
        HashKVResponse hash = await HashAsync(active[0], revision, cancellation);
        foreach (ClusterMember other in active[1..])
        {
            IReadOnlyList<KeyValue> keys = await KeysAsync(other, cancellation, revision);
            Assert.Equal(expected.Count, keys.Count);
            foreach ((KeyValue one, KeyValue two) in expected.Zip(keys))
                Assert.True(one.Equals(two), $"{active[0].Name}: {one}\n{other.Name}: {two}");

            HashKVResponse otherHash = await HashAsync(other, revision, cancellation);
            Assert.True(
                (hash.Hash, hash.CompactRevision) == (otherHash.Hash, otherHash.CompactRevision),
                $"{active[0].Name}: {hash}\n{other.Name}: {otherHash}");
        }

        return revision;
    }
}
