using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Options;
using Etcd.Client;
using Etcd.Testing;

namespace Etcd.Bench;

/// <summary>
/// The command <c>test-server</c>: measures how long a test waits for its EtcdTestServer. The first one in a process also pays for loading and
/// compiling the server. The first put, with a client of its own, shows that the server works.
/// </summary>
internal static class TestServerCommand
{
    private static readonly Option<int> Servers = Values.Whole("--servers", "number of servers to start after the first", 20, 1, 1000);

    public static Command Create()
    {
        var command = new Command("test-server", "Measures how long Etcd.Testing's EtcdTestServer takes to start and to stop.") { Servers };
        command.SetAction((typed, stop) => RunAsync(typed.GetValue(Servers), stop));
        return command;
    }

    private static async Task<int> RunAsync(int servers, CancellationToken stop)
    {
        Times first = await MeasureAsync(stop).ConfigureAwait(false);
        var later = new List<Times>();
        for (int i = 0; i < servers; i++)
            later.Add(await MeasureAsync(stop).ConfigureAwait(false));
        Print("the first of the process", first);
        Print($"median of the {servers} after it", new Times(
            Medians.Of(later, t => t.Start), Medians.Of(later, t => t.StartCpu), Medians.Of(later, t => t.Put), Medians.Of(later, t => t.Stop)));
        return 0;
    }

    private static async Task<Times> MeasureAsync(CancellationToken stop)
    {
        long began = Stopwatch.GetTimestamp();
        TimeSpan cpu = Environment.CpuUsage.TotalTime;
        EtcdTestServer server = await EtcdTestServer.StartAsync(null, stop).ConfigureAwait(false);
        long started = Stopwatch.GetTimestamp();
        cpu = Environment.CpuUsage.TotalTime - cpu;
        await using (EtcdClient client = server.CreateClient())
            await client.Kv.PutAsync("greeting", "hello", null, stop).ConfigureAwait(false);
        long put = Stopwatch.GetTimestamp();
        await server.DisposeAsync().ConfigureAwait(false);
        long ended = Stopwatch.GetTimestamp();
        return new Times(Milliseconds(began, started), cpu.TotalMilliseconds, Milliseconds(started, put), Milliseconds(put, ended));
    }

    private static double Milliseconds(long began, long ended) => Stopwatch.GetElapsedTime(began, ended).TotalMilliseconds;

    private static void Print(string what, Times times) => Console.WriteLine(string.Create(
        CultureInfo.InvariantCulture,
        $"{what}: started in {times.Start:0} ms ({times.StartCpu:0} ms of processor time), first put of a new client {times.Put:0} ms, stopped and deleted in {times.Stop:0} ms"));

    private readonly record struct Times(double Start, double StartCpu, double Put, double Stop);
}
