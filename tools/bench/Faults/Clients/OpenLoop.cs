using System.Diagnostics;
using System.Runtime.CompilerServices;
using Etcd.Bench.Load;

namespace Etcd.Bench.Faults.Clients;

/// <summary>Sends requests on a fixed schedule, whether or not earlier ones have been answered.</summary>
internal static class OpenLoop
{
    /// <summary>Sends until it is stopped, and then waits for the outstanding responses.</summary>
    public static async Task RunAsync(double perSecond, Func<Task> send, RequestHistory history, CancellationToken stop)
    {
        var requests = new List<Task>();
        await foreach (long due in DueTimesAsync(perSecond, stop))
            requests.Add(SendAsync(due));
        await Task.WhenAll(requests);

        async Task SendAsync(long due)
        {
            bool succeeded = await MemberClient.SucceedsAsync(send());
            history.Add(due, Stopwatch.GetTimestamp(), succeeded);
        }
    }

    /// <summary>Yields each due time once it has come, starting now. Ends without an exception when stopped.</summary>
    public static async IAsyncEnumerable<long> DueTimesAsync(double perSecond, [EnumeratorCancellation] CancellationToken stop)
    {
        var schedule = new ArrivalSchedule(perSecond);
        schedule.Start(Stopwatch.GetTimestamp());
        while (!stop.IsCancellationRequested)
        {
            double left = Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), schedule.Next).TotalMilliseconds;
            if (left > 0)
                await Task.Delay((int)Math.Ceiling(left), stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            else
                yield return schedule.Take();
        }
    }
}
