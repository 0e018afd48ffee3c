using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Authentication;

/// <summary>
/// Runs bcrypt on all cores but one, so that other requests get served. The waiter with the lowest rank runs next, and a full queue drops the
/// one with the highest: a client that floods the queue mostly delays its own requests. Thread-safe.
/// </summary>
internal sealed class HashQueue(RefusalRecorder? refusalRecorder)
{
    // At the default cost, about what one core can do within etcd's request timeout.
    private const int WaitingMax = 128;

    private readonly List<(TaskCompletionSource<bool> Slot, Func<IComparable> Rank)> _waiting = [];
    private int _free = Math.Max(1, Environment.ProcessorCount - 1);

    /// <returns>Fails with "too many requests" if it is dropped.</returns>
    public async Task<T> RunAsync<T>(Func<T> work, Func<IComparable> rank, CancellationToken cancellation)
    {
        var slot = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_waiting)
        {
            _waiting.Add((slot, rank));
            Advance();
        }

        using (cancellation.Register(() => slot.TrySetCanceled(cancellation)))
        {
            if (!await slot.Task)
                throw (refusalRecorder?.Refuse(Refusal.Passwords, "bcrypt") ?? EtcdErrors.TooManyRequests).ToException();
        }

        try
        {
            return await LongRunningWork.RunAsync(work, CancellationToken.None);
        }
        finally
        {
            lock (_waiting)
            {
                _free++;
                Advance();
            }
        }
    }

    private void Advance()
    {
        while (true)
        {
            _waiting.RemoveAll(static waiter => waiter.Slot.Task.IsCompleted);
            if (_free > 0 && _waiting.Count > 0)
                _free -= _waiting.MinBy(static waiter => waiter.Rank()).Slot.TrySetResult(true) ? 1 : 0;
            else if (_waiting.Count > WaitingMax)
                Enumerable.Reverse(_waiting).MaxBy(static waiter => waiter.Rank()).Slot.TrySetResult(false);
            else
                return;
        }
    }
}
