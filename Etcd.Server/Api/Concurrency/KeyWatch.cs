using Etcd.Protocol.Errors;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Watch;
using Etcd.Server.Auth;
using Etcd.Server.Watch;
using Grpc.Core;

namespace Etcd.Server.Api.Concurrency;

/// <summary>
/// An internal watch on its own stream. Waits without blocking a thread; for one task at a time, which disposes it.
/// </summary>
internal sealed class KeyWatch : IWatchAccess, IDisposable
{
    private readonly WatchOutput _output = new();
    private readonly WatchStream _stream;
    private readonly CancellationTokenSource? _guard;
    private volatile bool _isSignedOut;

    /// <summary>Watches for the changes after a read, as the user of that read.</summary>
    public KeyWatch(ApiContext api, byte[] key, byte[] rangeEnd, FoundKey seen, ServerCallContext call)
    {
        User = api.Auth.StreamUser(seen.Reader, call);
        _stream = api.Watches.OpenStream(_output, call.Memory(), isInternal: true, access: this);
        _stream.Create(new WatchCreate(
            WatchId: 0, key, rangeEnd, seen.Header.Revision + 1, WatchFilters.None,
            WithPreviousKeyValue: false, ProgressNotify: false, Fragment: false));
        _stream.Submit();
        if (User.External is { } identity)
        {
            _guard = new CancellationTokenSource();
            _ = api.Auth.Issuers!.GuardAsync(identity, OnSignedOut, _guard.Token);
        }
    }

    /// <inheritdoc/>
    public AuthInfo User { get; }

    /// <summary>Does nothing: <see cref="NextAsync"/> sees the cancellation.</summary>
    public void OnDenied()
    {
    }

    /// <inheritdoc/>
    public void OnSignedOut()
    {
        _isSignedOut = true;
        _output.OnAvailable();
    }

    /// <summary>
    /// Returns the next events; null if the watch ended because the history it needs is compacted. The caller must then
    /// read the keys again.
    /// </summary>
    public async ValueTask<WatchBatch?> NextAsync(CancellationToken cancellation)
    {
        while (true)
        {
            if (_isSignedOut)
                throw StreamTermination.SignedOut();

            if (!_stream.TryTake(out WatchBatch? batch))
            {
                await _output.WaitAsync(cancellation);
            }
            else if (batch.CancelReason == EtcdErrors.PermissionDenied.StatusText)
            {
                throw EtcdErrors.PermissionDenied.ToException();
            }
            else if (batch.Canceled)
            {
                // Reading again helps only after a compaction; any other cancellation would repeat immediately.
                return batch.CompactRevision > 0 ? null : throw new RpcException(new Status(StatusCode.Unavailable, batch.CancelReason ?? ""));
            }
            else if (batch.EventCount > 0)
            {
                return batch;
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _guard?.Cancel();
        _guard?.Dispose();
        _stream.Close();
    }
}
