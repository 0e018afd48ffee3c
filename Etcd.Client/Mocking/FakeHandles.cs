using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Client;

/// <summary>
/// The base class of fake locks and leases, which a test can lose until they are released. It uses the real loss signal, so
/// callbacks run as they do in production.
/// </summary>
internal abstract class FakeHold : IAsyncDisposable
{
    private readonly CancellationTokenRegistration _losing;
    private Action? _onDispose;

    protected FakeHold(Action? onDispose, CancellationToken lost)
    {
        _onDispose = onDispose;
        _losing = lost.Register(() => Loss.Set());
    }

    public LossSignal Loss { get; } = new(NullLogger.Instance);

    public TimeSpan Remaining { get; init; }

    protected bool IsReleased { get; private set; }

    public ValueTask DisposeAsync()
    {
        Release();
        return ValueTask.CompletedTask;
    }

    protected void Release()
    {
        IsReleased = true;
        _losing.Dispose();
        Interlocked.Exchange(ref _onDispose, null)?.Invoke();
    }
}

internal sealed class FakeKey(EtcdKey key, long revision, Action<EtcdValue>? onProclaim, Action? onDispose, CancellationToken lost)
    : FakeHold(onDispose, lost), ILeaderKey
{
    public EtcdKey Key => key;

    public long Revision => revision;

    // Create revisions are never negative, so the result does not depend on a test server's keys.
    public EtcdCompare Exists => IsLost || IsReleased ? EtcdCompare.CreateRevision(key).EqualTo(-1) : EtcdCompare.CreateRevision(key).NotEqualTo(-1);

    public CancellationToken LostToken => Loss.Token;

    public bool IsLost => Loss.IsSet;

    public ValueTask ProclaimAsync(EtcdValue value, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
            return ValueTask.FromCanceled(cancellationToken);
        if (IsLost || IsReleased)
            return ValueTask.FromException(new EtcdSessionLostException(EtcdLeaseId.None, isKeyOnly: true));
        onProclaim?.Invoke(value);
        return ValueTask.CompletedTask;
    }
}

internal sealed class FakeLease(Action? onDispose, CancellationToken lost) : FakeHold(onDispose, lost), IKeptLeases
{
    public TimeSpan TimeToLiveOf(KeptLease lease) => Remaining;

    public TimeSpan RemainingOf(KeptLease lease) => Remaining;

    public void Remove(EtcdLeaseKeeper keeper) => Release();
}

internal sealed class FakeRestore(Func<bool, EtcdRestoreResult> onSwitch, Action? onDiscard) : IStagedRestore
{
    private bool _isOver;

    public ValueTask<EtcdRestoreResult> SwitchAsync(bool keepsLeases, EtcdCallOptions? options, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (_isOver)
            throw new InvalidOperationException("The cluster has switched to this snapshot already, or it was discarded.");
        EtcdRestoreResult result = onSwitch(keepsLeases);
        _isOver = true;
        return ValueTask.FromResult(result);
    }

    public ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref _isOver, true))
            onDiscard?.Invoke();
        return ValueTask.CompletedTask;
    }
}
