using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Commands;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io.Os;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Clusters;
using Google.Protobuf;

namespace Etcd.Server.Tests.Archive;

/// <summary>A cluster whose members share an archive in a folder, with random writers.</summary>
internal sealed class ArchivedCluster : IAsyncDisposable
{
    private const int Keys = 40;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcd-archive-");
    private readonly Random _random;

    private ArchivedCluster(int seed) => _random = new Random(seed);

    public InProcessCluster Members { get; private set; } = null!;

    public string Archive => Path.Combine(_folder.FullName, "archive");

    public ArchiveReader Reader => new(new DirectoryArchiveTarget(OsFileSystem.Instance, Archive, "reader"), OsFileSystem.Instance, TimeProvider.System, static work => Task.Run(work));

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static async Task<ArchivedCluster> StartAsync(int members, int seed, ArchiveOptions? pace = null, Func<ServerOptions, ServerOptions>? configure = null)
    {
        var cluster = new ArchivedCluster(seed);
        cluster.Members = await InProcessCluster.StartAsync(members, options => (configure ?? (static o => o))(options with
        {
            Archive = new ArchiveLocation(cluster.Archive, ""),
            ArchivePace = pace ?? new ArchiveOptions { Interval = TimeSpan.FromMilliseconds(20), StateAfterBytes = 20_000, ChunkBytes = 4_000 },
        }));
        await cluster.WaitForArchiveAsync();
        return cluster;
    }

    /// <summary>Writes at random members, at first one of them at a time; requests that fail may have been carried out or not.</summary>
    public async Task WriteAsync(int requests)
    {
        for (int i = 0; i < requests; i++)
        {
            RunningMember[] running = [.. Members.Running.Values];
            RunningMember member = running[_random.Next(running.Length)];
            try
            {
                await member.Member.Api.Proposals.ProposeAsync(RandomRequest());
            }
            catch (EtcdErrorException)
            {
                await Members.WaitForLeaderAsync();
            }
        }
    }

    /// <summary>Waits until the archive has everything that was committed before the call.</summary>
    public async Task<long> WaitForArchiveAsync()
    {
        long revision = 0;
        await UntilAsync(async () =>
        {
            RunningMember leader = await Members.WaitForLeaderAsync();
            revision = leader.Member.Store.CurrentRevision;
            return Reader.List() is [var newest, ..] && newest.End?.Revision >= revision;
        }, "the archive");
        return revision;
    }

    /// <summary>Restores a point from the archive.</summary>
    public (RestoredPoint Point, MvccStore Store) Restore(ArchivePoint point)
    {
        string file = Path.Combine(_folder.FullName, "restored.db");
        RestoredPoint restored = Reader.Save(point, file, Cancel);
        Assert.Equal(["archive", "restored.db"], Directory.EnumerateFileSystemEntries(_folder.FullName).Select(Path.GetFileName).Order());
        return (restored, RestoredStore.Load(OsFileSystem.Instance, file));
    }

    public async ValueTask DisposeAsync()
    {
        await Members.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    private RaftCommand RandomRequest() => _random.Next(10) switch
    {
        < 6 => RaftCommand.Create(RaftCommandKind.Put, Put().ToByteArray()),
        < 8 => RaftCommand.Create(RaftCommandKind.DeleteRange, new DeleteRangeRequest { Key = RandomKey() }.ToByteArray()),
        _ => RaftCommand.Create(RaftCommandKind.Txn, new TxnRequest
        {
            Success =
            {
                new RequestOp { RequestPut = Put() },
                new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8("txn") } },
                new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8("txn/" + _random.Next(Keys)), Value = RandomValue() } },
            },
        }.ToByteArray()),
    };

    private PutRequest Put() => new() { Key = RandomKey(), Value = RandomValue() };

    private ByteString RandomKey() => ByteString.CopyFromUtf8("key/" + _random.Next(Keys));

    private ByteString RandomValue()
    {
        byte[] value = new byte[_random.Next(200)];
        _random.NextBytes(value);
        return ByteString.CopyFrom(value);
    }
}
