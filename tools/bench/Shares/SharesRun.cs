using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Etcd.Bench.Faults.Clients;
using Etcd.Bench.Load;

namespace Etcd.Bench.Shares;

/// <summary>
/// Writers in a closed loop and a light caller in an open one, all through one member's JSON gateway. The light caller uses the writers' address
/// before and after the measured period, which turns fair shares off, so a drift in the machine's speed affects both figures alike.
/// </summary>
internal sealed class SharesRun(SharesPoint point, int port, CancellationToken cancellationToken)
{
    private const int LightPutsPerSecond = 10;

    private static readonly IPAddress LightAddress = IPAddress.Parse("127.0.0.2");
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(100);

    // A member counts a caller as active for five seconds.
    private static readonly TimeSpan UntilForgotten = TimeSpan.FromSeconds(6);

    private readonly Uri _put = new($"http://127.0.0.1:{port}/v3/kv/put");
    private int _succeeded;
    private int _failed;

    public async Task<SharesFigures> RunAsync(TimeSpan duration)
    {
        using HttpClient heavy = From(IPAddress.Loopback), same = From(IPAddress.Loopback), other = From(LightAddress);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var writers = Task.WhenAll(Enumerable.Range(0, point.Writers).Select(i => WriteAsync(heavy, Body($"heavy/{i}", point.ValueBytes), stop.Token)));
        try
        {
            Period without = new(), with = new();
            await MeasureAsync(same, WarmUp, new Period());
            await MeasureAsync(same, duration / 4, without);
            await MeasureAsync(other, duration, with);
            await Task.Delay(UntilForgotten, cancellationToken);
            await MeasureAsync(same, duration / 4, without);
            return new SharesFigures(point, without.Figures(), with.Figures(), File.ReadAllText("/proc/loadavg").Split(' ')[0]);
        }
        finally
        {
            await stop.CancelAsync();
            await writers;
        }
    }

    private static byte[] Body(string key, int valueBytes) => Encoding.ASCII.GetBytes(
        $$"""{"key":"{{Convert.ToBase64String(Encoding.ASCII.GetBytes(key))}}","value":"{{Convert.ToBase64String(new byte[valueBytes])}}"}""");

    private static HttpClient From(IPAddress address) => new(new SocketsHttpHandler
    {
        UseProxy = false,
        ConnectCallback = async (context, cancellation) =>
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                socket.Bind(new IPEndPoint(address, 0));
                await socket.ConnectAsync(IPAddress.Loopback, context.DnsEndPoint.Port, cancellation);
                return new NetworkStream(socket, ownsSocket: true);
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        },
    });

    private async Task MeasureAsync(HttpClient light, TimeSpan duration, Period period)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        stop.CancelAfter(duration);
        byte[] body = Body("light", 16);
        (long began, int succeeded, int failed) = (Stopwatch.GetTimestamp(), _succeeded, _failed);
        List<Task<TimeSpan>> puts = [];
        await foreach (long due in OpenLoop.DueTimesAsync(LightPutsPerSecond, stop.Token))
            puts.Add(TimeAsync(due));

        period.Elapsed += Stopwatch.GetElapsedTime(began);
        period.Succeeded += _succeeded - succeeded;
        period.Failed += _failed - failed;
        period.Latencies.AddRange(await Task.WhenAll(puts));
        cancellationToken.ThrowIfCancellationRequested();

        async Task<TimeSpan> TimeAsync(long due) => await PutAsync(light, body, cancellationToken) || cancellationToken.IsCancellationRequested
            ? Stopwatch.GetElapsedTime(due)
            : throw new LoadFailedException("a put of the light caller failed");
    }

    private async Task WriteAsync(HttpClient client, byte[] body, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            bool succeeded = await PutAsync(client, body, stop);
            Interlocked.Increment(ref succeeded ? ref _succeeded : ref _failed);
            if (!succeeded)
                await Task.Delay(PauseAfterFailure, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> PutAsync(HttpClient client, byte[] body, CancellationToken stop)
    {
        try
        {
            using var content = new ByteArrayContent(body);
            using HttpResponseMessage response = await client.PostAsync(_put, content, stop);
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return false;
        }
    }

    private sealed class Period
    {
        public TimeSpan Elapsed { get; set; }

        public int Succeeded { get; set; }

        public int Failed { get; set; }

        public List<TimeSpan> Latencies { get; } = [];

        public PeriodFigures Figures() => new(Succeeded / Elapsed.TotalSeconds, Failed, Percentile(0.5), Percentile(0.99));

        private TimeSpan Percentile(double fraction) => Latencies.Order().ElementAt((int)Math.Ceiling(fraction * Latencies.Count) - 1);
    }
}
