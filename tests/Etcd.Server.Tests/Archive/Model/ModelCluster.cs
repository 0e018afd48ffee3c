using System.Collections.Immutable;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Etcd.Server.Commands;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Node;
using Google.Protobuf;

namespace Etcd.Server.Tests.Archive.Model;

/// <summary>A cluster, beside a model of every state that it has had and of the holders of one lock.</summary>
internal sealed class ModelCluster(TestCluster cluster)
{
    private readonly List<(long Lease, long Token)> _fences = [];
    private bool _isHeld;

    public TestCluster Real => cluster;

    /// <summary>Its states, oldest first.</summary>
    public List<ModelState> States { get; } = [new(1, DateTimeOffset.MinValue, [])];

    public ModelState Current => States[^1];

    public void Put(string key, string value, long lease = 0)
    {
        cluster.Finish(cluster.Elect().Put(key, value, lease));
        long revision = Current.Revision + 1;
        Add(revision, Current.Keys.SetItem(key, new ModelKey(value, lease, Current.Keys.GetValueOrDefault(key)?.Created ?? revision)));
    }

    public void Delete(string key)
    {
        Propose(RaftCommandKind.DeleteRange, new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(key) });
        if (Current.Keys.ContainsKey(key))
            Add(Current.Revision + 1, Current.Keys.Remove(key));
    }

    /// <summary>Takes or releases the lock. Sessions outlive their locks, so a revived key would be valid again.</summary>
    public void ToggleLock()
    {
        if (_isHeld)
        {
            Delete(LockKey(_fences[^1].Lease));
        }
        else
        {
            long lease = 1 + (_fences.Count % 3);
            if (_fences.Count < 3)
                cluster.Finish(cluster.Elect().Grant(lease, ttl: 100_000));

            Put(LockKey(lease), "", lease);
            Assert.All(_fences, fence => Assert.True(fence.Token < Current.Revision));
            _fences.Add((lease, Current.Revision));
        }

        _isHeld = !_isHeld;
    }

    /// <summary>Lets everyone who ever held the lock try their fence. Only the current holder may pass.</summary>
    public void CheckFences() => Assert.Equal(_fences.TakeLast(_isHeld ? 1 : 0), _fences.Where(Passes).ToArray());

    public void RestoreLive(byte[] snapshot, ModelState state)
    {
        cluster.RestoreLive(snapshot);
        Add(
            Math.Max(Current.Revision, state.Revision) + 2,
            state.Keys.Where(k => k.Value.Lease == 0).ToImmutableDictionary().SetItems(Current.Keys.Where(k => k.Value.Lease != 0)));
    }

    private static string LockKey(long lease) => $"lock/{lease}";

    private bool Passes((long Lease, long Token) fence)
    {
        var compare = new Compare
        {
            Key = ByteString.CopyFromUtf8(LockKey(fence.Lease)),
            Target = Compare.Types.CompareTarget.Create,
            CreateRevision = fence.Token,
        };
        return TxnResponse.Parser.ParseFrom(Propose(RaftCommandKind.Txn, new TxnRequest { Compare = { compare } }).Body.Span).Succeeded;
    }

    private ApplyOutcome Propose(RaftCommandKind kind, IMessage request) =>
        cluster.Finish(cluster.Elect().Node.ProposeAsync(RaftCommand.Create(kind, request.ToByteArray())));

    private void Add(long revision, ImmutableDictionary<string, ModelKey> keys)
    {
        States.Add(new ModelState(revision, cluster.Clock.GetUtcNow(), keys));
        Current.RequireIn(cluster.Elect().Store);
    }
}

internal sealed record ModelKey(string Value, long Lease, long Created);

/// <summary>The keys at a revision, and the right time at which it was written.</summary>
internal sealed record ModelState(long Revision, DateTimeOffset Written, ImmutableDictionary<string, ModelKey> Keys)
{
    public void RequireIn(MvccStore store)
    {
        Assert.Equal(Revision, store.CurrentRevision);
        Assert.Equal(
            Keys.OrderBy(k => k.Key, StringComparer.Ordinal).Select(k => $"{k.Key} {k.Value}"),
            RestoredStore.KeysAt(store, Revision)
                .Select(hex => KeyValue.Parser.ParseFrom(Convert.FromHexString(hex)))
                .Select(kv => $"{kv.Key.ToStringUtf8()} {new ModelKey(kv.Value.ToStringUtf8(), kv.Lease, kv.CreateRevision)}"));
    }
}
