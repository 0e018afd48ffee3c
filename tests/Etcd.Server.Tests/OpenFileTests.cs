using System.Collections.Concurrent;
using System.Reflection;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Restorepb;
using Etcd.Server.Archive;
using Etcd.Server.Io;
using Etcd.Server.Io.Os;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Tests.Api;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Tests;

/// <summary>
/// Goal: a disposed member has no open file, so that Windows can rename its directory. Method: a file system that keeps every file that it
/// opens, which also keeps finalizers from closing them.
/// </summary>
public sealed class OpenFileTests
{
    private readonly IFileSystem _files = DispatchProxy.Create<IFileSystem, KeptFiles>();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IEnumerable<string> OpenPaths =>
        ((KeptFiles)_files).Opened.Where(static file => Record.Exception(() => file.Length) is null).Select(static file => file.Path);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "CI")]
    public async Task No_file_stays_open_after_archiving_a_defragmentation_and_a_live_restore(bool switches)
    {
        using var folder = new TempFolder();
        await using (ApiHost host = await StartArchivingAsync(folder.File("archive"), stopTimeout: Patience))
        {
            await DefragmentAsync(host);
            var restore = new Restore.RestoreClient(host.Channel);
            using AsyncServerStreamingCall<SnapshotResponse> save = new Maintenance.MaintenanceClient(host.Channel).Snapshot(new(), cancellationToken: Cancel);
            using AsyncClientStreamingCall<PrepareRequest, PrepareResponse> prepare = restore.Prepare(cancellationToken: Cancel);
            await foreach (SnapshotResponse chunk in save.ResponseStream.ReadAllAsync(Cancel))
                await prepare.RequestStream.WriteAsync(new PrepareRequest { Blob = chunk.Blob }, Cancel);

            await prepare.RequestStream.CompleteAsync();
            PrepareResponse prepared = await prepare;
            if (switches)
                await restore.SwitchAsync(new SwitchRequest { Id = prepared.Id }, cancellationToken: Cancel);
        }

        Assert.Empty(OpenPaths);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task An_export_that_outlasts_its_member_holds_no_file_and_finds_no_corruption()
    {
        StateExport export;
        await using (ApiHost host = await ApiHost.StartAsync(files: _files))
        {
            await DefragmentAsync(host);
            export = await host.Api.Reads.ExportAsync();
            await DefragmentAsync(host);
        }

        Assert.Empty(OpenPaths);
        Assert.Equal(EtcdErrors.Stopped, Assert.Throws<EtcdErrorException>(() => export.Hash(Cancel)).Error);
        export.Dispose();
    }

    [Fact]
    public async Task An_archive_that_hangs_does_not_keep_the_log_open()
    {
        using var folder = new TempFolder();
        TaskCompletionSource hangs = new(TaskCreationOptions.RunContinuationsAsynchronously), ends = new();
        ((KeptFiles)_files).Touching = path =>
        {
            if (!path.Contains(".wal.gz", StringComparison.Ordinal))
                return;

            hangs.TrySetResult();
            ends.Task.Wait();
            throw new IOException("the mount is gone");
        };
        await using (ApiHost host = await StartArchivingAsync(folder.File("archive"), stopTimeout: TimeSpan.FromMilliseconds(1)))
        {
            await UntilAsync(async () =>
            {
                await new KV.KVClient(host.Channel).PutAsync(new() { Key = ByteString.CopyFromUtf8("k") }, cancellationToken: Cancel);
                return hangs.Task.IsCompleted;
            });
        }

        string[] open = [.. OpenPaths];
        ends.SetResult();
        Assert.Empty(open);
    }

    private Task<ApiHost> StartArchivingAsync(string archive, TimeSpan stopTimeout) => ApiHost.StartAsync(
        options => options with { Archive = new ArchiveLocation(archive, ""), ArchivePace = new() { StopTimeout = stopTimeout } }, files: _files);

    private async Task DefragmentAsync(ApiHost host)
    {
        var kv = new KV.KVClient(host.Channel);
        long revision = 0;
        // More than the store keeps in memory.
        for (int i = 0; i < 8; i++)
        {
            var put = new PutRequest { Key = ByteString.CopyFromUtf8($"k{i % 7}"), Value = ByteString.CopyFrom(new byte[1 << 20]) };
            revision = (await kv.PutAsync(put, cancellationToken: Cancel)).Header.Revision;
        }

        await kv.CompactAsync(new CompactionRequest { Revision = revision }, cancellationToken: Cancel);
        await new Maintenance.MaintenanceClient(host.Channel).DefragmentAsync(new(), cancellationToken: Cancel);
        Assert.Contains(OpenPaths, static path => path.EndsWith(".seg", StringComparison.Ordinal));
    }

    public class KeptFiles : DispatchProxy
    {
        internal ConcurrentQueue<IDataFile> Opened { get; } = [];

        internal Action<string>? Touching { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            Touching?.Invoke((string)args![0]!);
            object? result = targetMethod!.Invoke(OsFileSystem.Instance, BindingFlags.DoNotWrapExceptions, null, args, null);
            if (result is IDataFile file)
                Opened.Enqueue(file);

            return result;
        }
    }
}
