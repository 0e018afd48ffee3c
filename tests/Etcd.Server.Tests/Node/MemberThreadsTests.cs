using System.Collections.Concurrent;
using Etcd.Server.Commands;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.TestKit.Disk;
using Etcd.TestKit.Members;
using Microsoft.Extensions.Logging.Abstractions;
using Member = Etcd.Server.Membership.Member;

namespace Etcd.Server.Tests.Node;

/// <summary>
/// Three members with the threads that the program gives them, and clients on threads of their own: no wake-up is lost and nothing
/// is answered before it is there. Method: every client writes and reads in turn, through whichever member, without any tick that
/// would bring something forgotten along; a lost wake-up is a client that waits for ever.
/// </summary>
public sealed class MemberThreadsTests
{
    private const int Clients = 8;
    private const int RoundsPerClient = 250;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Category", "CI")]
    public async Task No_wake_up_is_lost_and_no_read_is_stale()
    {
        Member[] members = [.. Enumerable.Range(1, 3).Select(i => TestCluster.NewMember((ulong)i))];
        var network = new ConcurrentDictionary<MemberId, ThreadedMember>();
        foreach (Member member in members)
            network[member.Id] = new ThreadedMember(member.Id, members, network);

        try
        {
            foreach (ThreadedMember member in network.Values)
                member.Start();

            ThreadedMember first = network[members[0].Id];
            await UntilAsync(() =>
            {
                // One member's time passes, so it is the one that is elected.
                first.Node.Tick();
                return first.Node.LeadsIn != default;
            }, "a leader");
            ThreadedMember[] all = [.. network.Values];
            Task[] clients = [.. Enumerable.Range(0, Clients).Select(c => Task.Run(() => Work(c, all), Token))];
            await Task.WhenAll(clients).WaitAsync(2 * Patience, Token);
            Assert.All(all, m => Assert.False(m.Node.Failed.IsFaulted));
        }
        finally
        {
            foreach (ThreadedMember member in network.Values)
                await member.DisposeAsync();
        }
    }

    private static async Task Work(int client, ThreadedMember[] members)
    {
        for (int round = 0; round < RoundsPerClient; round++)
        {
            ThreadedMember writer = members[(client + round) % members.Length];
            ThreadedMember reader = members[(client + (round / 3)) % members.Length];
            string value = $"{client}.{round}";
            ApplyOutcome outcome = await writer.Node.ProposeAsync(ThreadedMember.Put("k" + client, value));
            Assert.True(outcome.Revision > 1);
            await reader.Node.LinearizeAsync(Token);
            Assert.Equal(value, reader.Get("k" + client));
        }
    }

    private sealed class ThreadedMember : IPeerTransport, IAsyncDisposable
    {
        private readonly ConcurrentDictionary<MemberId, ThreadedMember> _network;
        private readonly BlockingCollection<Message> _arriving = [];
        private readonly ServerMember _member;
        private readonly Thread _reader;

        public ThreadedMember(MemberId id, Member[] members, ConcurrentDictionary<MemberId, ThreadedMember> network)
        {
            _network = network;
            _reader = new Thread(Read) { IsBackground = true };
            // Its time stands still: nothing ticks, and no request times out.
            var host = new MemberThreads(new SimDisk(), new FakeTimeProvider(), NullLogger.Instance, (_, _) => new MemoryConnections(this));
            _member = new ServerMember(
                new MemberSettings(new ServerOptions())
                {
                    Folders = new MemberFolders("/wal", "/snap"),
                    Raft = self => new RaftOptions { Id = self, Random = new Random((int)self.Value).Next, CheckQuorum = false },
                },
                host,
                new ClusterBootstrap(new MemberBootstrap(id, 7, members), []));
        }

        public MemberNode Node => _member.Node;

        public static RaftCommand Put(string key, string value) => RaftCommand.Create(
            RaftCommandKind.Put,
            Google.Protobuf.MessageExtensions.ToByteArray(new Etcd.Protocol.Etcdserverpb.PutRequest
            {
                Key = Google.Protobuf.ByteString.CopyFromUtf8(key),
                Value = Google.Protobuf.ByteString.CopyFromUtf8(value),
            }));

        public string? Get(string key) =>
            _member.Store.TryGet(System.Text.Encoding.UTF8.GetBytes(key), out ReadOnlyMemory<byte> record, out _)
                ? System.Text.Encoding.UTF8.GetString(KeyValueFields.Parse(record.Span).Value)
                : null;

        public void Start()
        {
            _member.Start();
            _reader.Start();
        }

        public async ValueTask DisposeAsync()
        {
            await _member.DisposeAsync();
            _arriving.CompleteAdding();
            _reader.Join();
        }

        public void Send(ReadOnlySpan<Message> messages)
        {
            foreach (Message message in messages)
            {
                ThreadedMember to = _network[message.To];
                if (!to._arriving.IsAddingCompleted)
                {
                    try
                    {
                        to._arriving.Add(message);
                    }
                    catch (InvalidOperationException)
                    {
                        // It ends.
                    }
                }
            }
        }

        public void SendSnapshot(in Message message, ISnapshotContent content) => content.Dispose();

        public void SetPeers(IReadOnlyList<PeerAddress> peers, IReadOnlyCollection<MemberId> removed)
        {
        }

        public TimeSpan? ActiveFor(MemberId member) => TimeSpan.MaxValue;

        private void Read()
        {
            foreach (Message message in _arriving.GetConsumingEnumerable())
                Node.Deliver(message);
        }
    }
}
