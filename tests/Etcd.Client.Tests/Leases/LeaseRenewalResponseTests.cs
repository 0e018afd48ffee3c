using System.Threading.Channels;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;

namespace Etcd.Client.Tests.Leases;

/// <summary>
/// Goal: each renewal counts from its own request, in whatever order things happen. Method: a server that answers when the test says so, and a
/// clock that the test moves.
/// </summary>
public sealed class LeaseRenewalResponseTests : ClientSuite, IAsyncLifetime
{
    private const int TimeToLive = 30;

    private readonly FakeTimeProvider _time = new();
    private readonly Renewals _renewals = new();
    private ScriptedServer? _server;

    protected override string Url => _server!.Url;

    public async ValueTask InitializeAsync() => _server = Keep(await ScriptedServer.StartAsync(_renewals, Token));

    /// <summary>
    /// Taken for that to the later request, which may never arrive, the answer to the earlier one would make the lease seem to last longer than it does.
    /// </summary>
    [Fact]
    public async Task A_response_to_a_stopped_renewal_does_not_count_for_the_next_one()
    {
        EtcdClient client = NewClient(configure: options => options.TimeProvider = _time);
        // It keeps the stream open, and its end shows that what came before has been taken.
        await using EtcdLeaseKeeper other = await KeepAsync(client, 1, 100 * TimeToLive);
        EtcdLeaseKeeper first = await KeepAsync(client, 2, TimeToLive);
        _time.Advance(TimeSpan.FromSeconds(11));
        Request early = await _renewals.NextAsync(2);
        await first.DisposeAsync();
        await using EtcdLeaseKeeper second = await KeepAsync(client, 2, TimeToLive);
        _time.Advance(TimeSpan.FromSeconds(11));
        await _renewals.NextAsync(2);

        await early.AnswerAsync(2, TimeToLive);
        await early.AnswerAsync(1, 0);
        await FiresAsync(other.LostToken);

        Assert.Equal(TimeSpan.FromSeconds(TimeToLive - 1 - 11), second.Remaining);
    }

    private async Task<EtcdLeaseKeeper> KeepAsync(EtcdClient client, long lease, int timeToLive)
    {
        Task<EtcdLeaseKeeper> keeping = client.Leases.KeepAliveAsync(new EtcdLeaseId(lease), Token).AsTask();
        await (await _renewals.NextAsync(lease)).AnswerAsync(lease, timeToLive);
        return await keeping;
    }

    /// <summary>A request to renew a lease, and the stream that it came by.</summary>
    private sealed record Request(long Lease, IServerStreamWriter<LeaseKeepAliveResponse> Answers)
    {
        public Task AnswerAsync(long lease, int timeToLive) => Answers.WriteAsync(new LeaseKeepAliveResponse { ID = lease, TTL = timeToLive }, Token);
    }

    private sealed class Renewals : Lease.LeaseBase
    {
        private readonly Channel<Request> _requests = Channel.CreateUnbounded<Request>();

        public async Task<Request> NextAsync(long lease)
        {
            Request next = await _requests.Reader.ReadAsync(Token).AsTask().WaitAsync(Patience, Token);
            Assert.Equal(lease, next.Lease);
            return next;
        }

        public override async Task LeaseKeepAlive(
            IAsyncStreamReader<LeaseKeepAliveRequest> requestStream, IServerStreamWriter<LeaseKeepAliveResponse> responseStream, ServerCallContext context)
        {
            while (await requestStream.MoveNext(context.CancellationToken))
                _requests.Writer.TryWrite(new Request(requestStream.Current.ID, responseStream));
        }
    }
}
