using System.Diagnostics;
using System.Threading.Channels;
using Etcd.Client;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Utility.Checks;

/// <summary>Writes keys with random names below a prefix, from many connections at once.</summary>
/// <param name="clients">The connections.</param>
/// <param name="prefix">The prefix of the keys.</param>
/// <param name="keyBytes">The length of the rest of a key.</param>
/// <param name="valueBytes">The length of a value.</param>
internal sealed class WriteLoad(IReadOnlyList<IEtcdClient> clients, EtcdKey prefix, int keyBytes, int valueBytes)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(1);

    /// <summary>Writes at the given rate until the time is over or it is cancelled. Writes in flight are completed.</summary>
    public Task<WriteStatistics> RunAsync(int writesPerSecond, TimeSpan time, CancellationToken cancellation) =>
        RunAsync(orders => PaceAsync(orders, writesPerSecond, time, cancellation), static () => { });

    /// <summary>Writes the given number of keys as fast as the members accept them.</summary>
    public Task<WriteStatistics> RunAsync(int count, Action onWritten) =>
        RunAsync(
            async orders =>
            {
                for (int i = 0; i < count; i++)
                    await orders.WriteAsync(0);
            },
            onWritten);

    private static async Task PaceAsync(ChannelWriter<byte> orders, int writesPerSecond, TimeSpan time, CancellationToken cancellation)
    {
        long started = Stopwatch.GetTimestamp();
        TimeSpan elapsed;
        for (long given = 0; (elapsed = Stopwatch.GetElapsedTime(started)) < time && !cancellation.IsCancellationRequested;)
        {
            for (long due = (long)(elapsed.TotalSeconds * writesPerSecond) + 1; given < due; given++)
            {
                if (!orders.TryWrite(0))
                {
                    // All connections are busy. Writes that could not be sent on time are skipped.
                    given = due;
                    break;
                }
            }

            await Task.Delay(Pause, CancellationToken.None);
        }
    }

    private async Task<WriteStatistics> RunAsync(Func<ChannelWriter<byte>, Task> order, Action onWritten)
    {
        var statistics = new WriteStatistics();
        var orders = Channel.CreateBounded<byte>(new BoundedChannelOptions(clients.Count) { SingleWriter = true });
        Task[] writers = [.. clients.Select(client => WriteAsync(client, orders.Reader, statistics, onWritten))];
        await order(orders.Writer);
        orders.Writer.Complete();
        await Task.WhenAll(writers);
        statistics.Finish();
        return statistics;
    }

    private async Task WriteAsync(IEtcdClient client, ChannelReader<byte> orders, WriteStatistics statistics, Action onWritten)
    {
        byte[] value = new byte[valueBytes];
        await foreach (byte _ in orders.ReadAllAsync())
        {
            byte[] name = new byte[keyBytes];
            BitConverter.TryWriteBytes(name, Random.Shared.NextInt64());
            long started = Stopwatch.GetTimestamp();
            try
            {
                await client.Kv.PutAsync(prefix.Append(name), value);
                statistics.Succeeded(Stopwatch.GetElapsedTime(started));
            }
            catch (EtcdException e)
            {
                statistics.Failed(ErrorMessages.MessageOf(e));
            }

            onWritten();
        }
    }
}
