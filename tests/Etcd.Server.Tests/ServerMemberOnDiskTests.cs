using System.Globalization;
using System.Reflection;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Io.Os;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Tests.DataDirectory.TakeOver;
using Etcd.Server.Wal;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests;

/// <summary>A member on the real disk, as the program puts it together.</summary>
public sealed class ServerMemberOnDiskTests : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("etcd-member-");

    private ServerOptions Options => new() { DataDir = Path.Combine(_root.FullName, "m") };

    public void Dispose() => _root.Delete(recursive: true);

    [Fact]
    [Trait("Category", "CI")]
    public async Task Directories_may_have_a_trailing_separator()
    {
        ServerOptions options = Options with { DataDir = Path.Combine(_root.FullName, "d") + "/", WalDir = Path.Combine(_root.FullName, "w") + "/" };
        await New(options).DisposeAsync();
        await New(options).DisposeAsync();
        Assert.True(Directory.Exists(Path.Combine(_root.FullName, "d")));
        Assert.True(WriteAheadLog.Exists(OsFileSystem.Instance, Path.Combine(_root.FullName, "w")));
    }

    /// <summary>The host's own lifetime would handle a second SIGTERM too, and keep it from ending a stop that hangs.</summary>
    [Fact]
    public async Task Member_leaves_signal_handling_to_the_program()
    {
        await using ServerMember member = New(Options);
        await using WebApplication clients = ClientServer.Build(Options, member, NullLoggerFactory.Instance);
        await using WebApplication peers = PeerServer.Build(Options, NullLoggerFactory.Instance);
        Assert.IsType<ProgramLifetime>(clients.Services.GetRequiredService<IHostLifetime>());
        Assert.IsType<ProgramLifetime>(peers.Services.GetRequiredService<IHostLifetime>());
    }

    /// <summary>Another process may take the folder as soon as it is given back.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public async Task Store_directory_stays_locked_until_all_writes_have_ended()
    {
        IFileSystem files = DispatchProxy.Create<IFileSystem, SlowNote>();
        var note = (SlowNote)(object)files;
        ServerMember member = MemberThreads.Open(Options, files, TimeProvider.System, NullLogger.Instance);
        member.Start();
        await member.Started.WaitAsync(TestContext.Current.CancellationToken);
        string file = Path.Combine(Options.DataDir, "member", "store", "0000000000000001.seg");
        member.Store.ReportCorruption(new StoreException(StoreError.Corrupt, "store: lost", file, 30));
        await note.Begun.Task.WaitAsync(Patience, TestContext.Current.CancellationToken);
        await member.DisposeAsync();
        Assert.False(note.IsFolderFree);
    }

    /// <summary>The system may write the note before the log: a power cut would make a log that is cut short of it.</summary>
    [Fact]
    public async Task A_log_that_is_not_synced_is_not_noted_as_durable()
    {
        ServerMember member = New(Options with { UnsafeNoFsync = true });
        member.Start();
        await member.Started.WaitAsync(TestContext.Current.CancellationToken);
        await member.DisposeAsync();
        Assert.Equal(LogIndex.Zero, LogEndFile.Read(OsFileSystem.Instance, Path.Combine(Options.DataDir, "member", "store")));
    }

    /// <summary>Operators, and tests that drive an etcd, search the log for these lines.</summary>
    [Fact]
    public async Task State_changes_are_logged_with_etcds_messages()
    {
        var log = new FakeLogger();
        await using ServerMember member = MemberThreads.Open(Options with { SnapshotCount = 5 }, OsFileSystem.Instance, TimeProvider.System, log);
        member.Start();
        await member.Started.WaitAsync(TestContext.Current.CancellationToken);
        for (int i = 0; i < 10; i++)
        {
            await member.Api.Proposals.ProposeAsync(
                RaftCommand.Create(RaftCommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8("k") }.ToByteArray()));
        }

        await member.Api.Proposals.ProposeAsync(RaftCommand.Create(RaftCommandKind.Compaction, new CompactionRequest { Revision = 8 }.ToByteArray()));
        FakeLogRecord saved = await LineAsync("saved snapshot to disk");
        Assert.True(ulong.Parse(saved.GetStructuredStateValue("snapshotIndex")!, CultureInfo.InvariantCulture) >= 5);
        FakeLogRecord compacted = await LineAsync("finished scheduled compaction");
        Assert.Equal(("8", "6"), (compacted.GetStructuredStateValue("compactRevision"), compacted.GetStructuredStateValue("numberOfKeysCompacted")));
        Assert.NotEqual("0", compacted.GetStructuredStateValue("hash"));

        async Task<FakeLogRecord> LineAsync(string text)
        {
            FakeLogRecord? line = null;
            await UntilAsync(() => (line = log.Collector.GetSnapshot().FirstOrDefault(r => r.Message == text)) is not null, text);
            return line!;
        }
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Takeover_is_logged_before_it_begins()
    {
        var log = new FakeLogger();
        await using ServerMember member = MemberThreads.Open(
            new ServerOptions { DataDir = "/data" }, RecordedDataDirectory.Load("etcd-restored"), TimeProvider.System, log);
        string[] told = [.. log.Collector.GetSnapshot().Select(r => r.Message)];
        Assert.StartsWith("reading etcd's database", told[0], StringComparison.Ordinal);
        Assert.Contains("took over the data of etcd", told[1..]);
    }

    private static ServerMember New(ServerOptions options) => MemberThreads.Open(options, OsFileSystem.Instance, TimeProvider.System, NullLogger.Instance);

    /// <summary>The real disk, on which the note of a damage takes long enough for the folder's lock to be given back meanwhile.</summary>
    public class SlowNote : DispatchProxy
    {
        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool IsFolderFree { get; private set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            if (args is [string path, FileOpenMode.CreateOrTruncate] && Path.GetFileName(path) == StoreFormat.CorruptionMarker)
            {
                Begun.TrySetResult();
                string folder = Path.GetDirectoryName(path)!;
                IsFolderFree = SpinWait.SpinUntil(() => IsFree(Path.Combine(folder, StoreFormat.Lock)), TimeSpan.FromSeconds(1));
            }

            return targetMethod!.Invoke(OsFileSystem.Instance, BindingFlags.DoNotWrapExceptions, null, args, null);
        }

        private static bool IsFree(string path)
        {
            using IDataFile? file = OsFileSystem.Instance.TryOpenLocked(path, FileOpenMode.ReadWrite);
            return file is not null;
        }
    }
}
