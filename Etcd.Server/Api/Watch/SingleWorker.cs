namespace Etcd.Server.Api.Watch;

/// <summary>
/// Lets one thread at a time do work that any thread may request. A request made while the work is idle is done by the requester; one made
/// meanwhile makes the current worker look again before it stops. Initially taken. Mutable struct: keep it in a field, not a property.
/// </summary>
internal struct SingleWorker
{
    private const int Taken = 0;
    private const int AskedAgain = 1;
    private const int Free = 2;

    private int _state;

    /// <summary>Requests the work. Thread-safe.</summary>
    /// <returns>Whether the caller must do the work; if not, the current worker will look again.</returns>
    public bool TryTake()
    {
        while (true)
        {
            // An exchange even if the state does not change: it makes the caller's earlier writes visible to the worker that looks again.
            int before = Interlocked.CompareExchange(ref _state, AskedAgain, Taken);
            if (before != Free)
                return false;

            if (Interlocked.CompareExchange(ref _state, Taken, Free) == Free)
                return true;
        }
    }

    /// <summary>Stops working, unless there was another request. Only for the current worker.</summary>
    /// <returns>Whether the caller has stopped being the worker; if not, it must check for work again.</returns>
    public bool TryEnd()
    {
        if (Interlocked.CompareExchange(ref _state, Free, Taken) == Taken)
            return true;

        Interlocked.Exchange(ref _state, Taken);
        return false;
    }
}
