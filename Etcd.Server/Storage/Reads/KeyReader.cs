using System.Runtime.CompilerServices;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Reads;

/// <summary>
/// Reads keys. Any thread: a read takes no lock, never waits for the writer, and sees one published state from beginning to
/// end. The methods that the API calls for each read are not inlined, because a profile would then attribute the store's time
/// to the API.
/// </summary>
internal sealed class KeyReader(PublishedState published, LongReads longReads)
{
    /// <summary>Executes a query. If the result is too long for memory, its records stay pinned in the log.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public ReadStatus Range(in RangeQuery query, RangeResult result)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        ReadStatus status = RangeExecutor.Execute(state.Index, state, query, result);
        if (result.Pinned is { } records)
            records.Pin(longReads.Begin());

        return status;
    }

    public ReadStatus RangeWithoutCount(in RangeQuery query, RangeResult result)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        return RangeExecutor.Execute(state.Index, state, query, result, withCount: false);
    }

    public RangeSize Measure(in RangeQuery query)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        return RangeMeasure.Of(state, query);
    }

    public long VisitsAtLeast(in RangeQuery query)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        return RangeMeasure.VisitsAtLeast(state, query);
    }

    public long CountKeys()
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        return new IndexReader(state.Index, state.Root).LiveCount();
    }

    public int SizeOf(ReadOnlySpan<byte> key)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        return RangeExecutor.TryFind(state.Index, new IndexReader(state.Index, state.Root), key, state.Revision, out _, out KeyVersion version)
            ? RecordFetch.LengthOf(state.Segments, RecordFetch.PlaceOf(state.Segments, version.Modified))
            : 0;
    }

    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlyMemory<byte> record, out long revision)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        revision = state.Revision;
        if (RangeExecutor.TryFind(state.Index, new IndexReader(state.Index, state.Root), key, revision, out _, out KeyVersion version))
        {
            record = RevisionLog.Read(state.Segments, version.Modified);
            return true;
        }

        record = default;
        return false;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public bool TryRangeWithoutWaiting(in RangeQuery query, int bytesMax, RangeResult result)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        return RangeExecutor.TryExecuteWithoutWaiting(state.Index, state, query, bytesMax, result);
    }

    public TResult Read<TArg, TResult>(TArg argument, SnapshotReader<TArg, TResult> body)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        return body(new StoreSnapshot(state.Index, state), argument);
    }
}
