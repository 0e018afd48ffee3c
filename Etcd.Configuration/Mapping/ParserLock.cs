namespace Etcd.Configuration.Mapping;

/// <summary>
/// Serializes the calls of synchronous parsers and <c>MapName</c> between reloads and checks. A parser that is not thread-safe
/// could otherwise leak a check's values into a reload.
/// </summary>
internal sealed class ParserLock(TimeProvider clock)
{
    // How long a check may hold the lock, far more than a parser needs for one value. Without a limit, a value that makes a parser
    // hang would block every instance that was asked to check it.
    private static readonly TimeSpan CheckHoldMax = TimeSpan.FromSeconds(3);

    private Task _last = Task.CompletedTask;
    private int _endedCalls;

    /// <summary>
    /// Runs all calls of a reload under the lock. It starts over if a check's call that had exceeded its limit finished in the
    /// meantime.
    /// </summary>
    public T RunReload<T>(Func<T> build) => RunExclusively(_ =>
    {
        while (true)
        {
            int before = Volatile.Read(ref _endedCalls);
            T built = build();
            if (Volatile.Read(ref _endedCalls) == before)
                return built;
        }
    });

    /// <summary>Runs one call of a check. The lock is taken for each call, so a reload never waits for a whole check.</summary>
    public T RunForCheck<TInput, T>(Func<TInput, T> code, TInput input) => RunExclusively(turn =>
    {
        using ITimer limit = clock.CreateTimer(_ => turn.TrySetResult(), null, CheckHoldMax, Timeout.InfiniteTimeSpan);
        try
        {
            return code(input);
        }
        finally
        {
            Interlocked.Increment(ref _endedCalls);
        }
    });

    private T RunExclusively<T>(Func<TaskCompletionSource, T> code)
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
