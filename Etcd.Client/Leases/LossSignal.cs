using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// The source of a <c>LostToken</c>. It is set at most once, together with its children, and never after disposal. Callbacks are
/// user code, so they never run on the thread that sets it. Safe for concurrent use.
/// </summary>
internal sealed class LossSignal : IDisposable
{
    private readonly CancellationTokenSource _source = new();
    private readonly LossSignal? _parent;
    private readonly ILogger _log;

    // Shared with the parent.
    private readonly Lock _gate;
    private HashSet<LossSignal>? _children;
    private bool _isSet;
    private bool _isDisposed;

    public LossSignal(LossSignal parent)
        : this(parent._log, parent)
    {
    }

    public LossSignal(ILogger log, LossSignal? parent = null)
    {
        _log = log;
        _parent = parent;
        _gate = parent?._gate ?? new Lock();
        lock (_gate)
        {
            if (parent is { _isSet: true })
                Set();
            else if (parent is not null)
                (parent._children ??= []).Add(this);
        }
    }

    public CancellationToken Token => _source.Token;

    /// <summary>If true, <see cref="Token"/> is cancelled.</summary>
    public bool IsSet
    {
        get
        {
            lock (_gate)
            {
                if (!_isSet)
                    return false;
            }

            // This wait is brief, because a cancellation never waits for another token's callback.
            SpinWait.SpinUntil(() => _source.IsCancellationRequested);
            return true;
        }
    }

    /// <param name="avoidsPool">Whether the callbacks must run even if the thread pool is starved.</param>
    /// <returns>False if it was already set or disposed of.</returns>
    public bool Set(bool avoidsPool = false)
    {
        lock (_gate)
        {
            if (_isSet || _isDisposed)
                return false;
            _isSet = true;
            _parent?._children?.Remove(this);
            if (avoidsPool)
                CancellationThreads.Cancel(_source, _log);
            else
                _ = CancelAsync();
            (HashSet<LossSignal>? children, _children) = (_children, null);
            foreach (LossSignal child in children ?? [])
                child.Set(avoidsPool);
            return true;
        }
    }

    /// <summary>Freezes the signal and detaches it from its parent, so that its callbacks can be collected. The token stays usable.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _parent?._children?.Remove(this);
        }
    }

    private async Task CancelAsync()
    {
        try
        {
            await _source.CancelAsync().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            ClientLog.LossCallbackFailed(_log, e.GetBaseException());
        }
    }
}
