using Etcd.Server.Primitives;

namespace Etcd.Server.Tests;

/// <summary>
/// Goal: no work is left behind while its loop sleeps. Method: in each of many rounds, one thread brings work at the moment when the loop's thread
/// resets the signal and looks for work.
/// </summary>
public sealed class WakeSignalTests
{
    private const int Rounds = 100_000;

    private readonly WakeSignal[] _signals = new WakeSignal[Rounds];
    private readonly int[] _work = new int[Rounds];
    private int _bringing;
    private int _looking;

    [Fact]
    public async Task Work_is_found_by_the_check_or_wakes_the_loop_again()
    {
        for (int round = 0; round < Rounds; round++)
        {
            _signals[round] = new WakeSignal();
            _signals[round].Set();
        }

        bool[] found = new bool[Rounds];
        Task bringing = OnThread(() =>
        {
            for (int round = 0; round < Rounds; round++)
            {
                Meet(ref _bringing, ref _looking, round);
                Volatile.Write(ref _work[round], 1);
                _signals[round].Set();
            }
        });
        Task looking = OnThread(() =>
        {
            for (int round = 0; round < Rounds; round++)
            {
                Meet(ref _looking, ref _bringing, round);
                _signals[round].Reset();
                found[round] = Volatile.Read(ref _work[round]) != 0;
            }
        });
        await Task.WhenAll(bringing, looking);

        int lost = Enumerable.Range(0, Rounds).Count(r => !found[r] && !_signals[r].WaitAsync(CancellationToken.None).IsCompleted);
        Assert.Equal(0, lost);
    }

    private static Task OnThread(Action body) =>
        Task.Factory.StartNew(body, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    // Both threads leave at nearly the same time, and on different cores if there are two.
    private static void Meet(ref int own, ref int other, int round)
    {
        Interlocked.Exchange(ref own, round + 1);
        for (int spins = 1; Volatile.Read(ref other) <= round; spins++)
        {
            if (spins % 20_000 == 0)
                Thread.Yield();
        }
    }
}
