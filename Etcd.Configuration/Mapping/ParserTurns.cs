namespace Etcd.Configuration.Mapping;

/// <summary>
/// Lets synchronous parsers and <c>MapName</c> run one call at a time: one that is not thread-safe could pass a check's values to a reload.
/// A check's call loses its turn after a while, because a value that makes it hang would otherwise block every instance that was asked.
/// </summary>
internal sealed class ParserTurns(TimeProvider clock, Func<bool> isCheck)
{
    // Far above a parser's time for one value, and below the time after which a rollout misses a canary.
    private static readonly TimeSpan CheckTurn = TimeSpan.FromSeconds(3);

    private Task _last = Task.CompletedTask;

    public T Run<TInput, T>(Func<TInput, T> code, TInput input)
    {
        var turn = new TaskCompletionSource();
        try
        {
            Interlocked.Exchange(ref _last, turn.Task).GetAwaiter().GetResult();
            using ITimer? limit = isCheck() ? clock.CreateTimer(_ => turn.TrySetResult(), null, CheckTurn, Timeout.InfiniteTimeSpan) : null;
            return code(input);
        }
        finally
        {
            turn.TrySetResult();
        }
    }
}
