using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Grpc.Net.Client;

namespace Etcd.Bench.Limits;

/// <summary>What a number of items costs.</summary>
/// <param name="What">What is done with the items.</param>
/// <param name="Microseconds">The time for each.</param>
/// <param name="Bytes">The server's memory for each; NaN if this does not add any.</param>
internal sealed record LimitFigure(string What, double Microseconds, double Bytes = double.NaN);

/// <summary>Something of which a server may have many: how many the other results have, and how to measure any number of them.</summary>
internal abstract class Limit
{
    /// <summary>The name on the command line.</summary>
    public abstract string Name { get; }

    /// <summary>The items, for the report.</summary>
    public abstract string Items { get; }

    /// <summary>The number that the other results have.</summary>
    public abstract int Usual { get; }

    /// <summary>Whether the real etcd is measured beside ours: where that takes seconds, not minutes.</summary>
    public virtual bool IsComparedWithEtcd => false;

    public static IReadOnlyList<Limit> All { get; } =
    [
        new KeysLimit(), new WatchersLimit(), new ConnectionsLimit(), new HistoryLimit(),
        new ValueLimit("value", "bytes of a value", 256, 50_000), new ValueLimit("large-value", "bytes of a large value", 100_000, 500), new LeaseLimit(),
    ];

    /// <summary>Measures step by step: what a figure stands for is done when it is asked for. Of figures with the same name, a pass takes the mean.</summary>
    public abstract IEnumerable<LimitFigure> Measure(LimitRun run);

    /// <summary>The steps that do all that is measured once, so that the just-in-time compiler optimizes it.</summary>
    public virtual IEnumerable<LimitFigure> WarmUp(LimitRun run) => Measure(run);
}

/// <summary>One number of items on a fresh server. Runs on the same server have keys of different length, and so keys of their own.</summary>
internal sealed record LimitRun(RunningServer Server, int Count, int KeyBytes, CancellationToken Stop)
{
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(2);

    public int Port => Server.Members[0].Port;

    public LoadOptions Load => new() { Host = "127.0.0.1", Ports = [Port], KeyBytes = KeyBytes, Clients = 500, KeyOrder = KeyOrder.Sequential };

    /// <summary>Makes calls until the limit of their number, and returns the time that all took.</summary>
    public TimeSpan Run(LoadOptions load)
    {
        LoadResult result = LoadGenerator.Run(load, Server.ProcessIds, Stop);
        return result.Errors.Total == 0 ? result.Elapsed : throw Server.Explain(result.Errors.MostFrequent.First().Key);
    }

    /// <summary>The time of an action for each item, in microseconds.</summary>
    public double Time(Func<Task> action)
    {
        long began = Stopwatch.GetTimestamp();
        action().GetAwaiter().GetResult();
        return PerItem(Stopwatch.GetElapsedTime(began));
    }

    public double PerItem(TimeSpan time) => time.TotalMicroseconds / Count;

    /// <summary>The server's memory for each item, some seconds after they came.</summary>
    public double MemorySince(long before)
    {
        Settle();
        return Math.Max(0, Memory() - before) / (double)Count;
    }

    /// <summary>Waits some seconds, in which the server ends what it still does in the background.</summary>
    public void Settle()
    {
        Stop.WaitHandle.WaitOne(Settling);
        Stop.ThrowIfCancellationRequested();
    }

    public long Memory() => ProcessFacts.ResidentBytes(Server.ProcessIds[0]);

    public GrpcChannel Connect() => GrpcChannel.ForAddress($"http://127.0.0.1:{Port}", new GrpcChannelOptions { MaxReceiveMessageSize = null });
}
