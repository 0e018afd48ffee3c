using System.Collections.Concurrent;
using System.Diagnostics;

namespace Etcd.Bench.Faults.Clients;

/// <summary>The outcomes of one kind of request at one member. Times are <see cref="Stopwatch"/> timestamps. Thread-safe.</summary>
internal sealed class RequestHistory
{
    private readonly ConcurrentQueue<Request> _requests = new();

    public void Add(long due, long ended, bool succeeded) => _requests.Enqueue(new Request(due, ended, succeeded));

    /// <summary>Summarizes the requests that overlap the period, including those that were in flight at either end.</summary>
    public RequestFigures Summarize(long from, long to)
    {
        Request[] requests = [.. _requests.Where(request => request.Ended >= from && request.Due <= to)];
        long[] successes = [from, .. requests.Where(request => request.Succeeded).Select(request => Math.Min(request.Ended, to)).Order(), to];
        return new RequestFigures(
            requests.Length,
            requests.Count(request => !request.Succeeded),
            requests.Select(request => Stopwatch.GetElapsedTime(request.Due, request.Ended)).DefaultIfEmpty().Max(),
            successes.Zip(successes.Skip(1), Stopwatch.GetElapsedTime).Max());
    }

    /// <summary>The 99th percentile of the requests that were due in the period.</summary>
    public TimeSpan P99(long from, long to)
    {
        TimeSpan[] times = [.. _requests.Where(r => r.Due >= from && r.Due <= to).Select(r => Stopwatch.GetElapsedTime(r.Due, r.Ended)).DefaultIfEmpty().Order()];
        return times[(int)Math.Ceiling(0.99 * times.Length) - 1];
    }

    private readonly record struct Request(long Due, long Ended, bool Succeeded);
}
