namespace Etcd.Configuration.Mapping;

/// <summary>Lets synchronous parsers and <c>MapName</c> take turns: one that is not thread-safe could pass a check's values to a reload.</summary>
internal sealed class ParserTurns(TimeProvider clock)
{
    // Far above a parser's time for one value. Without a limit, a value that makes it hang would block every instance that was asked.
    private static readonly TimeSpan CheckTurn = TimeSpan.FromSeconds(3);

    private Task _last = Task.CompletedTask;
    private int _endedCalls;

    /// <summary>A reload has one turn for all its calls. It starts over if an overdue call of a check woke up among them.</summary>
    public T RunReload<T>(Func<T> build) => InTurn(_ =>
    {
        while (true)
        {
            int before = Volatile.Read(ref _endedCalls);
            T built = build();
            if (Volatile.Read(ref _endedCalls) == before)
                return built;
        }
    });

    /// <summary>A check waits for a turn for each call, so a reload never waits for all of them.</summary>
    public T RunForCheck<TInput, T>(Func<TInput, T> code, TInput input) => InTurn(turn =>
    {
        using ITimer limit = clock.CreateTimer(_ => turn.TrySetResult(), null, CheckTurn, Timeout.InfiniteTimeSpan);
        try
        {
            return code(input);
        }
        finally
        {
            Interlocked.Increment(ref _endedCalls);
        }
    });

    private T InTurn<T>(Func<TaskCompletionSource, T> code)
    {
        var turn = new TaskCompletionSource();
        try
        {
            Interlocked.Exchange(ref _last, turn.Task).GetAwaiter().GetResult();
            return code(turn);
        }
        finally
        {
            turn.TrySetResult();
        }
    }
}
