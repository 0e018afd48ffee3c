using System.Collections.Concurrent;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>
/// Clients of every member, and their record of what was acknowledged. Each write has a key of its own, so no later write can hide its loss.
/// It also overwrites a larger value, which gives compactions something to reclaim.
/// </summary>
internal sealed class Writers(Deployment deployment) : IAsyncDisposable
{
    public const string Prefix = "written/";

    private const int WritersPerMember = 2;
    private const int FillerBytesMax = 8192;

    private static readonly GrpcChannelOptions Reconnecting = new()
    {
        InitialReconnectBackoff = TimeSpan.FromMilliseconds(10),
        MaxReconnectBackoff = TimeSpan.FromMilliseconds(50),
    };

    private readonly int[] _counts = new int[Deployment.All.Length];
    private CancellationTokenSource? _stop;
    private Task _writing = Task.CompletedTask;
    private int _attempts;

    /// <summary>The revision of every acknowledged write, by its key.</summary>
    public ConcurrentDictionary<string, long> Acknowledged { get; } = [];

    public static string ValueOf(string key) => "the value of " + key;

    /// <summary>How many writes a member has acknowledged since the last <see cref="Start"/>.</summary>
    public int CountOf(int member) => Volatile.Read(ref _counts[member]);

    public void Start()
    {
        Array.Clear(_counts);
        _stop = new CancellationTokenSource();
        CancellationToken stop = _stop.Token;
        _writing = Task.WhenAll(Enumerable.Range(0, _counts.Length * WritersPerMember).Select(i => Task.Run(() => WriteAsync(i, stop))));
    }

    /// <summary>Waits until so many more writes have been acknowledged.</summary>
    public Task WaitForAsync(int writes)
    {
        int goal = Acknowledged.Count + writes;
        return UntilAsync(() => Acknowledged.Count >= goal, $"{writes} acknowledged writes");
    }

    public async Task StopAsync()
    {
        using CancellationTokenSource? stop = Interlocked.Exchange(ref _stop, null);
        if (stop is null)
            return;

        await stop.CancelAsync();
        await _writing;
    }

    // Writers are still running only if the test has failed, and their timeouts must not replace its error.
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static RequestOp Put(string key, ByteString value) =>
        new() { RequestPut = new() { Key = ByteString.CopyFromUtf8(key), Value = value } };

    private async Task WriteAsync(int writer, CancellationToken stop)
    {
        int member = writer % _counts.Length;
        Random random = Seeded.NewRandom(writer);
        byte[] filler = new byte[FillerBytesMax];
        random.NextBytes(filler);
        using var channel = GrpcChannel.ForAddress(deployment.ClientUrl(member), Reconnecting);
        var kv = new KV.KVClient(channel);
        while (!stop.IsCancellationRequested)
            await UntilAsync(async () => stop.IsCancellationRequested || await TryWriteAsync(), $"m{member} to acknowledge a write");

        async Task<bool> TryWriteAsync()
        {
            string key = $"{Prefix}{Interlocked.Increment(ref _attempts)}";
            RequestOp overwrite = Put($"filler/{writer}", ByteString.CopyFrom(filler, 0, random.Next(FillerBytesMax)));
            var write = new TxnRequest { Success = { Put(key, ByteString.CopyFromUtf8(ValueOf(key))), overwrite } };
            try
            {
                Acknowledged[key] = (await kv.TxnAsync(write, cancellationToken: stop)).Header.Revision;
                Interlocked.Increment(ref _counts[member]);
                return true;
            }
            catch (RpcException)
            {
                // Its outcome is unknown, so it may be stored or not.
                return false;
            }
        }
    }
}
