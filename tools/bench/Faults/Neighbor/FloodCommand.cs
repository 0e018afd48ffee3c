using System.CommandLine;
using System.Globalization;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Metadata = Grpc.Core.Metadata;

namespace Etcd.Bench.Faults.Neighbor;

/// <summary>
/// The hidden command <c>flood</c>: a service that has gone wrong. It uses plain gRPC on all members, ignores retry delays, and prints how many of
/// its requests succeeded and failed. It is a process of its own, so that it does not share the measured client's threads.
/// </summary>
internal sealed class FloodCommand(GrpcChannel[] channels, Metadata token, CancellationToken stop)
{
    public const string Name = "flood";
    public const string Prefix = "noisy/";
    public const string ListPrefix = Prefix + "list/";
    public const string Started = "started";

    private const int Watches = 300_000;

    // The leases outlast their flood, so that their expiry is part of the next one.
    private const int LeaseSeconds = 15;

    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(100);

    private static readonly Argument<string> Urls = new("urls");
    private static readonly Argument<string> Token = new("token");
    private static readonly Argument<string> Kind = new("kind");
    private static readonly Argument<int> Seconds = new("seconds");

    private long _succeeded;
    private long _failed;

    /// <summary>The floods in their order: a name, the number of concurrent clients, and what one of them repeats.</summary>
    public static IReadOnlyList<(string Name, int Clients, Func<FloodCommand, int, Task> Send)> Kinds { get; } =
    [
        ("1,000 writers of 256 B", 1000, static (flood, client) => flood.PutAsync(client, 256)),
        ("1,000 writers of 10 KB", 1000, static (flood, client) => flood.PutAsync(client, 10_000)),
        ("50 readers of 5 MB lists", 50, static (flood, client) => flood.ListAsync(client)),
        ("300,000 watches", 300, static (flood, client) => flood.WatchAsync(client, Watches / 300)),
        ("1,000 clients grant leases", 1000, static (flood, client) => flood.GrantAsync(client)),
        ("100 writers of 100 KB fill the store", 100, static (flood, client) => flood.PutAsync(client, 100_000)),
    ];

    private CallOptions Call => new(token, cancellationToken: stop);

    public static Command Create()
    {
        var command = new Command(Name) { Urls, Token, Kind, Seconds };
        command.Hidden = true;
        command.SetAction(async (typed, cancellationToken) =>
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var options = new GrpcChannelOptions { MaxReceiveMessageSize = null, HttpHandler = new SocketsHttpHandler { UseProxy = false, EnableMultipleHttp2Connections = true } };
            GrpcChannel[] channels = [.. typed.GetValue(Urls)!.Split(',').Select(url => GrpcChannel.ForAddress(url, options))];
            var flood = new FloodCommand(channels, new Metadata { { "token", typed.GetValue(Token)! } }, stop.Token);
            (_, int clients, Func<FloodCommand, int, Task> send) = Kinds.Single(kind => kind.Name == typed.GetValue(Kind));
            Console.WriteLine(Started);
            stop.CancelAfter(TimeSpan.FromSeconds(typed.GetValue(Seconds)));
            await Task.WhenAll(Enumerable.Range(0, clients).Select(client => flood.RepeatAsync(() => send(flood, client))));
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{flood._succeeded} {flood._failed}"));
            return 0;
        });
        return command;
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private GrpcChannel ChannelOf(int client) => channels[client % channels.Length];

    private async Task RepeatAsync(Func<Task> send)
    {
        while (!stop.IsCancellationRequested)
        {
            Task sent = send();
            await sent.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (stop.IsCancellationRequested)
                return;

            Count(sent.IsCompletedSuccessfully);
            if (!sent.IsCompletedSuccessfully)
                await Task.Delay(PauseAfterFailure, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Count(bool succeeded) => Interlocked.Increment(ref succeeded ? ref _succeeded : ref _failed);

    private Task<PutResponse> PutAsync(int client, int bytes) => new KV.KVClient(ChannelOf(client))
        .PutAsync(new PutRequest { Key = Text($"{Prefix}put/{client}"), Value = UnsafeByteOperations.UnsafeWrap(new byte[bytes]) }, Call).ResponseAsync;

    private Task<RangeResponse> ListAsync(int client) =>
        new KV.KVClient(ChannelOf(client)).RangeAsync(new RangeRequest { Key = Text(ListPrefix), RangeEnd = Text(ListPrefix + "~") }, Call).ResponseAsync;

    private Task<LeaseGrantResponse> GrantAsync(int client) =>
        new Lease.LeaseClient(ChannelOf(client)).LeaseGrantAsync(new LeaseGrantRequest { TTL = LeaseSeconds }, Call).ResponseAsync;

    /// <summary>Creates watches on one stream, and holds them.</summary>
    private async Task WatchAsync(int client, int watches)
    {
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> stream = new Protocol.Etcdserverpb.Watch.WatchClient(ChannelOf(client)).Watch(Call);
        await Task.WhenAll(CreateAsync(), ReadAsync());

        async Task CreateAsync()
        {
            for (int i = 0; i < watches; i++)
                await stream.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Text($"{Prefix}watch/{client}/{i}") } }, stop);
        }

        async Task ReadAsync()
        {
            await foreach (WatchResponse response in stream.ResponseStream.ReadAllAsync(stop))
                Count(!response.Canceled);
        }
    }
}
