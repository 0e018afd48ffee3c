using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Watch;
using Etcd.Server.Watch;
using Grpc.Core;

namespace Etcd.Server.Api.Concurrency;

/// <summary>
/// An internal watch on its own stream. Waits without blocking a thread; for one task at a time, which disposes it.
/// </summary>
internal sealed class KeyWatch : IDisposable
{
    private readonly WatchOutput _output = new();
    private readonly WatchStream _stream;

    private KeyWatch(WatchHub hub, byte[] key, byte[] rangeEnd, long fromRevision, ServerCallContext call)
    {
        _stream = hub.OpenStream(_output, call.Memory(), isInternal: true);
        _stream.Create(new WatchCreate(
            WatchId: 0, key, rangeEnd, fromRevision, WatchFilters.None, WithPreviousKeyValue: false, ProgressNotify: false, Fragment: false));
        _stream.Submit();
    }

    /// <summary>Watches one key.</summary>
    public static KeyWatch OfKey(WatchHub hub, byte[] key, long fromRevision, ServerCallContext call) => new(hub, key, [], fromRevision, call);

    /// <summary>Watches a whole queue.</summary>
    public static KeyWatch OfLine(WatchHub hub, Line line, long fromRevision, ServerCallContext call) =>
        new(hub, line.Prefix, line.End, fromRevision, call);

    /// <summary>
    /// Returns the next events; null if the watch ended because the history it needs is compacted. The caller must then
    /// read the keys again.
    /// </summary>
    public async ValueTask<WatchBatch?> NextAsync(CancellationToken cancellation)
    {
        while (true)
        {
            if (!_stream.TryTake(out WatchBatch? batch))
            {
                await _output.WaitAsync(cancellation);
            }
            else if (batch.Canceled)
            {
                // Looking again helps only against compaction; anything else would repeat at once.
                return batch.CompactRevision > 0 ? null : throw new RpcException(new Status(StatusCode.Unavailable, batch.CancelReason ?? ""));
            }
            else if (batch.EventCount > 0)
            {
                return batch;
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _stream.Close();
}
