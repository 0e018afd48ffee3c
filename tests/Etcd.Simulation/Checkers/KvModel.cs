using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Google.Protobuf;

namespace Etcd.Simulation.Checkers;

/// <summary>The expected outcome of a command.</summary>
/// <param name="Revision">The store's revision afterwards.</param>
/// <param name="Response">The expected response without its header; null if any is right.</param>
/// <param name="Error">The expected refusal; null if there is none.</param>
internal readonly record struct ModelOutcome(long Revision, IMessage? Response, EtcdError? Error);

/// <summary>One version of a key; a null value is a deletion.</summary>
internal readonly record struct ModelVersion(string Key, long Modified, long Created, long Version, string? Value, long Lease)
{
    /// <summary>The revision at which a restore has brought it back; zero if it was there from <see cref="Modified"/> on.</summary>
    public long Restored { get; init; }

    /// <summary>The version as clients see it; a deletion only has its key and revision.</summary>
    public KeyValue Message => new()
    {
        Key = ByteString.CopyFromUtf8(Key),
        ModRevision = Modified,
        CreateRevision = Created,
        Version = Version,
        Value = ByteString.CopyFromUtf8(Value ?? ""),
        Lease = Lease,
    };
}

/// <summary>One change of a key.</summary>
/// <param name="Now">The new version.</param>
/// <param name="Before">The version that it replaced; null if the key did not exist.</param>
internal readonly record struct ModelEvent(ModelVersion Now, ModelVersion? Before);

/// <summary>
/// The simplest model of the store: every version of every key in a list, never compacted. Based on etcd's documented behaviour, not on the server's
/// code, and limited to the commands that the simulated clients send.
/// </summary>
internal sealed class KvModel
{
    private readonly SortedDictionary<string, List<ModelVersion>> _keys = new(StringComparer.Ordinal);
    private readonly SortedDictionary<long, SortedSet<string>> _leases = [];
    private readonly List<ModelEvent> _events = [];

    // For each revision from the first write on, how many events came before it.
    private readonly List<int> _before = [];
    private bool _hasChanged;

    /// <summary>The revision; 1 before the first write.</summary>
    public long Revision { get; private set; } = 1;

    /// <summary>The revision of the last compaction.</summary>
    public long CompactRevision { get; private set; } = -1;

    /// <summary>The first revision of each restored state.</summary>
    public List<long> Restored { get; } = [];

    public ImmutableSortedSet<long> Leases { get; private set; } = [];

    /// <summary>The current keys with their latest version.</summary>
    public IEnumerable<ModelVersion> Live => Range("", "\0", Revision);

    /// <summary>The revision that a read within the current command sees.</summary>
    private long Working => _hasChanged ? Revision + 1 : Revision;

    /// <summary>Whether a request for keys from <paramref name="first"/> to <paramref name="end"/>, as etcd encodes them, is about a key.</summary>
    public static bool IsIn(string key, string first, string end) => end switch
    {
        "" => key == first,
        "\0" => string.CompareOrdinal(key, first) >= 0,
        _ => string.CompareOrdinal(key, first) >= 0 && string.CompareOrdinal(key, end) < 0,
    };

    /// <summary>The version of a key at a revision; null if the key did not exist.</summary>
    public ModelVersion? At(string key, long revision) => _keys.TryGetValue(key, out List<ModelVersion>? versions) ? At(versions, revision) : null;

    /// <summary>The keys in a range at a revision, in order.</summary>
    public IEnumerable<ModelVersion> Range(string first, string end, long revision)
    {
        foreach ((string key, List<ModelVersion> versions) in _keys)
        {
            if (IsIn(key, first, end) && At(versions, revision) is { } version)
                yield return version;
        }
    }

    /// <summary>The changes at these revisions, in order; both ends are included.</summary>
    public ReadOnlySpan<ModelEvent> Events(long from, long through)
    {
        int start = EventsBefore(Math.Max(from, 2));
        return CollectionsMarshal.AsSpan(_events)[start..Math.Max(start, EventsBefore(through + 1))];
    }

    /// <summary>The keys that end with a lease.</summary>
    public IEnumerable<string> KeysOf(long lease) => _leases.TryGetValue(lease, out SortedSet<string>? keys) ? keys : [];

    public ModelOutcome Apply(InternalRaftRequest command)
    {
        ModelOutcome outcome = command switch
        {
            { Put: { } put } => Refusal(put) is { } error ? Refused(error) : Done(Put(put)),
            { DeleteRange: { } delete } => Done(Delete(delete)),
            { Txn: { } txn } => Txn(txn),
            { Compaction: { } compaction } => Compact(compaction.Revision),
            { LeaseGrant: { } grant } => Grant(grant),
            { LeaseRevoke: { } revoke } => Revoke(revoke.ID),
            _ => Done(null),
        };
        if (!_hasChanged)
            return outcome;

        _hasChanged = false;
        Revision++;
        return outcome;
    }

    /// <summary>The keys and leases become the given ones. Their revisions stay as they were, and the history before is gone.</summary>
    public void Restore(ModelVersion[] back, ImmutableSortedSet<long> leases)
    {
        ModelVersion[] gone = [.. Live.ExceptBy(back.Select(static version => version.Key), static version => version.Key)];
        // The revision after the last one must be compacted, because that is where clients go on watching.
        long revision = Revision + 2;
        foreach (ModelVersion version in gone)
            _keys[version.Key].Add(new ModelVersion(version.Key, revision, 0, 0, null, 0));

        Leases = leases;
        _leases.Clear();
        foreach (long lease in leases)
            _leases.Add(lease, new SortedSet<string>(StringComparer.Ordinal));

        foreach (ModelVersion version in back)
        {
            _keys[version.Key].Add(version with { Restored = revision });
            if (version.Lease != 0)
                _leases[version.Lease].Add(version.Key);
        }

        for (; Revision < revision; Revision++)
            _before.Add(_events.Count);

        CompactRevision = revision;
        Restored.Add(revision);
    }

    private static ModelVersion? At(List<ModelVersion> versions, long revision)
    {
        for (int i = versions.Count - 1; i >= 0; i--)
        {
            if (Math.Max(versions[i].Modified, versions[i].Restored) <= revision)
                return versions[i].Value is null ? null : versions[i];
        }

        return null;
    }

    private int EventsBefore(long revision) => revision - 2 < _before.Count ? _before[(int)(revision - 2)] : _events.Count;

    private EtcdError? Refusal(PutRequest put) => put.Lease != 0 && !_leases.ContainsKey(put.Lease) ? EtcdErrors.LeaseNotFound : null;

    private PutResponse Put(PutRequest put)
    {
        string key = put.Key.ToStringUtf8();
        ModelVersion? before = At(key, Working);
        Add(new ModelVersion(
            key, Revision + 1, before?.Created ?? Revision + 1, (before?.Version ?? 0) + 1, put.Value.ToStringUtf8(), put.Lease), before);
        if (put.Lease != 0)
            _leases[put.Lease].Add(key);

        return new PutResponse { PrevKv = put.PrevKv ? before?.Message : null };
    }

    private DeleteRangeResponse Delete(DeleteRangeRequest delete)
    {
        ModelVersion[] there = [.. Range(delete.Key.ToStringUtf8(), delete.RangeEnd.ToStringUtf8(), Working)];
        Delete(there);
        var response = new DeleteRangeResponse { Deleted = there.Length };
        if (delete.PrevKv)
            response.PrevKvs.AddRange(there.Select(static version => version.Message));

        return response;
    }

    private void Delete(ModelVersion[] there)
    {
        foreach (ModelVersion version in there)
            Add(new ModelVersion(version.Key, Revision + 1, 0, 0, null, 0), version);
    }

    /// <summary>Conditions and refusals are decided on the state before the transaction; its reads see its earlier writes.</summary>
    private ModelOutcome Txn(TxnRequest txn)
    {
        bool holds = txn.Compare.All(Holds);
        Google.Protobuf.Collections.RepeatedField<RequestOp> ops = holds ? txn.Success : txn.Failure;
        EtcdError? refusal = ops
            .Select(op => op.RequestPut is { } put ? Refusal(put)
                : op.RequestRange is { Revision: > 0 } range ? RefusalAt(range.Revision, Revision, CompactRevision) : null)
            .FirstOrDefault(static error => error is not null);
        if (refusal is not null)
            return Refused(refusal);

        var response = new TxnResponse { Succeeded = holds };
        response.Responses.AddRange(ops.Select(Carry));
        return Done(response);
    }

    private ResponseOp Carry(RequestOp op)
    {
        var response = new ResponseOp();
        if (op.RequestPut is { } put)
        {
            response.ResponsePut = Put(put);
            response.ResponsePut.Header = Header();
        }
        else if (op.RequestDeleteRange is { } delete)
        {
            response.ResponseDeleteRange = Delete(delete);
            response.ResponseDeleteRange.Header = Header();
        }
        else
        {
            response.ResponseRange = Read(op.RequestRange, Working);
            response.ResponseRange.Header = Header();
        }

        return response;
    }

    /// <summary>The response to a read of the state at a revision, without the header.</summary>
    public RangeResponse Read(RangeRequest range, long current)
    {
        ModelVersion[] found = [.. Range(range.Key.ToStringUtf8(), range.RangeEnd.ToStringUtf8(), range.Revision > 0 ? range.Revision : current)];
        var response = new RangeResponse { Count = found.Length, More = range.Limit > 0 && found.Length > range.Limit };
        response.Kvs.AddRange(found.Take(range.Limit > 0 ? (int)range.Limit : int.MaxValue).Select(static version => version.Message));
        return response;
    }

    /// <summary>Why a revision cannot be read; null if it can.</summary>
    public static EtcdError? RefusalAt(long revision, long current, long compacted) =>
        revision > current ? EtcdErrors.FutureRevision : revision < compacted ? EtcdErrors.Compacted : null;

    private Protocol.Etcdserverpb.ResponseHeader Header() => new() { Revision = Working };

    private bool Holds(Compare compare)
    {
        ModelVersion version = At(compare.Key.ToStringUtf8(), Revision) ?? default;
        if (compare.Target == Compare.Types.CompareTarget.Value && version.Value is null)
        {
            // A comparison of the value of a key that does not exist fails, whatever it asks for.
            return false;
        }

        int order = compare.Target switch
        {
            Compare.Types.CompareTarget.Version => version.Version.CompareTo(compare.Version),
            Compare.Types.CompareTarget.Create => version.Created.CompareTo(compare.CreateRevision),
            Compare.Types.CompareTarget.Mod => version.Modified.CompareTo(compare.ModRevision),
            _ => string.CompareOrdinal(version.Value, compare.Value.ToStringUtf8()),
        };
        return compare.Result switch
        {
            Compare.Types.CompareResult.Equal => order == 0,
            Compare.Types.CompareResult.NotEqual => order != 0,
            Compare.Types.CompareResult.Greater => order > 0,
            _ => order < 0,
        };
    }

    private ModelOutcome Compact(long revision)
    {
        if (revision <= CompactRevision)
            return Refused(EtcdErrors.Compacted);

        if (revision > Revision)
            return Refused(EtcdErrors.FutureRevision);

        CompactRevision = revision;
        return Done(new CompactionResponse());
    }

    private ModelOutcome Grant(LeaseGrantRequest grant)
    {
        Leases = Leases.Add(grant.ID);
        return _leases.TryAdd(grant.ID, new SortedSet<string>(StringComparer.Ordinal)) ? Done(null) : Refused(EtcdErrors.LeaseExists);
    }

    private ModelOutcome Revoke(long lease)
    {
        if (!_leases.TryGetValue(lease, out SortedSet<string>? keys))
            return Refused(EtcdErrors.LeaseNotFound);

        Delete([.. keys.Select(key => At(key, Revision)!.Value)]);
        _leases.Remove(lease);
        Leases = Leases.Remove(lease);
        return Done(new LeaseRevokeResponse());
    }

    private void Add(ModelVersion version, ModelVersion? before)
    {
        if (before is { Lease: not 0 } old)
            _leases[old.Lease].Remove(version.Key);

        if (!_keys.TryGetValue(version.Key, out List<ModelVersion>? versions))
            _keys.Add(version.Key, versions = []);

        versions.Add(version);
        if (!_hasChanged)
            _before.Add(_events.Count);

        _hasChanged = true;
        _events.Add(new ModelEvent(version, before));
    }

    private ModelOutcome Done(IMessage? response) => new(Working, response, null);

    private ModelOutcome Refused(EtcdError error) => new(Revision, null, error);
}
