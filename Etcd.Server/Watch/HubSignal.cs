namespace Etcd.Server.Watch;

/// <summary>Wakes the hub's thread at most once per run, however many threads bring work. Thread-safe.</summary>
internal sealed class HubSignal(Action wake)
{
    private int _isSet;

    public void Set()
    {
        if (Interlocked.Exchange(ref _isSet, 1) == 0)
            wake();
    }

    /// <summary>The hub calls this before it looks for work, so that any later work wakes it again.</summary>
    public void Reset() => Interlocked.Exchange(ref _isSet, 0);
}
