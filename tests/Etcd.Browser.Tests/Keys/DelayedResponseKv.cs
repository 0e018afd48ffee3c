using Etcd.Client;
using Etcd.TestKit;

namespace Etcd.Browser.Tests.Keys;

/// <summary>A store of which one answer arrives late, so that a test can change keys and tell of it meanwhile.</summary>
internal sealed class DelayedResponseKv
{
    private Func<Task>? _meanwhile;
    private int _left;

    public DelayedResponseKv(IEtcdKv kv) => Kv = InterceptingProxy.Create(kv, (name, _, go) => name switch
    {
        nameof(IEtcdKv.GetRangeAsync) => InterceptingProxy.Answer(HoldAsync((ValueTask<EtcdRangeResult>)go()!)),
        nameof(IEtcdKv.CommitAsync) => InterceptingProxy.Answer(HoldAsync((ValueTask<EtcdTxnResult>)go()!)),
        _ => go(),
    });

    public IEtcdKv Kv { get; }

    /// <summary>Holds back the answer with this number, counted from 1 and from now, until something was done.</summary>
    public void Hold(int number, Func<Task> meanwhile) => (_left, _meanwhile) = (number, meanwhile);

    /// <summary>Holds nothing back any more.</summary>
    /// <returns>Whether an answer was late.</returns>
    public bool Release()
    {
        bool wasLate = _left <= 0;
        _meanwhile = null;
        return wasLate;
    }

    private async ValueTask<T> HoldAsync<T>(ValueTask<T> answer)
    {
        T found = await answer;
        if (_meanwhile is not null && --_left == 0)
            await _meanwhile();

        return found;
    }
}
