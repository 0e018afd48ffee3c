using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Processes;
using Grpc.Core;

namespace Etcd.Client.Tests.Maintenance;

/// <summary>Goal: the running member gets the keys of a snapshot whole or not at all, whatever the snapshot's stream and the endpoints do.</summary>
public sealed class RestoreTests(ClientServerFixture member) : CoordinationSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    [Fact]
    public async Task The_keys_of_a_snapshot_replace_all_others_in_one_step()
    {
        await ResetAsync("old");
        using MemoryStream snapshot = await SaveAsync();
        await Client.Kv.PutAsync("k", "new", cancellationToken: Token);
        EtcdPutResult last = await Client.Kv.PutAsync("more", "x", cancellationToken: Token);
        await using EtcdWatcher watcher = await Client.Watch.StartAsync(EtcdRange.All, cancellationToken: Token);
        Task<EtcdWatchBatch> next = watcher.FirstAsync(Token).AsTask();

        await using EtcdPreparedRestore prepared = await Client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        Assert.Equal(1, prepared.KeyCount);
        Assert.True(prepared.Revision < last.Revision);
        Assert.Equal(last.Revision, prepared.Header.Revision);
        Assert.Equal("new", await ValueAsync());

        EtcdRestoreResult restored = await prepared.SwitchAsync(cancellationToken: Token);
        Assert.Equal(last.Revision, restored.ReplacedRevision);
        Assert.True(restored.Revision > last.Revision);
        Assert.Equal("old", await ValueAsync());
        Assert.Equal(1, await Client.Kv.CountAsync(EtcdRange.All, cancellationToken: Token));
        await Assert.ThrowsAsync<EtcdCompactedException>(() => next.WaitAsync(Patience, Token));
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await prepared.SwitchAsync(cancellationToken: Token));
    }

    [Fact]
    public async Task A_disposed_or_superseded_restore_cannot_be_switched_to()
    {
        await ResetAsync("old");
        using MemoryStream snapshot = await SaveAsync();
        await Client.Kv.PutAsync("k", "new", cancellationToken: Token);
        EtcdPreparedRestore prepared = await Client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        await prepared.DisposeAsync();
        await prepared.DisposeAsync();
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await prepared.SwitchAsync(cancellationToken: Token));

        snapshot.Position = 0;
        await using EtcdPreparedRestore replaced = await Client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        snapshot.Position = 0;
        await using EtcdPreparedRestore second = await Client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        EtcdException e = await Assert.ThrowsAsync<EtcdException>(async () => await replaced.SwitchAsync(cancellationToken: Token));
        Assert.Equal((StatusCode.NotFound, false), (e.Code, e.OutcomeUnknown));
        Assert.Equal("new", await ValueAsync());
    }

    /// <summary>A snapshot goes straight from one cluster to another. Its stream cannot go back, and the first endpoint is not there.</summary>
    [Fact]
    public async Task A_snapshot_may_come_from_a_stream_that_is_read_only_once()
    {
        await ResetAsync("old");
        await Client.Kv.PutAsync("large", new byte[1_000_000], cancellationToken: Token);
        await using EtcdSnapshotStream snapshot = await Client.Maintenance.SnapshotAsync(cancellationToken: Token);
        EtcdClient client = NewClient($"http://127.0.0.1:{FreePorts.Take()},{Url}");

        await using EtcdPreparedRestore prepared = await client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        await client.Kv.PutAsync("k", "new", cancellationToken: Token);
        await prepared.SwitchAsync(cancellationToken: Token);
        Assert.Equal("old", await ValueAsync());
    }

    [Fact]
    public async Task A_snapshot_that_is_corrupt_or_cannot_be_read_changes_nothing()
    {
        await ResetAsync("old");
        using MemoryStream snapshot = await SaveAsync();
        byte[] bytes = snapshot.ToArray();
        foreach (byte[] bad in new byte[][] { [], bytes[..^1], bytes[..(bytes.Length / 2)], [.. bytes[..5000], (byte)(bytes[5000] ^ 1), .. bytes[5001..]] })
        {
            EtcdException e = await Assert.ThrowsAsync<EtcdException>(
                async () => await Client.Maintenance.PrepareRestoreAsync(new MemoryStream(bad), cancellationToken: Token));
            Assert.Equal(StatusCode.InvalidArgument, e.Code);
        }

        var broken = new BrokenStream(bytes);
        Assert.Same(broken.Failure, await Assert.ThrowsAsync<IOException>(
            async () => await Client.Maintenance.PrepareRestoreAsync(broken, cancellationToken: Token)));
        await Assert.ThrowsAsync<ArgumentException>(async () => await Client.Maintenance.PrepareRestoreAsync(new DisposedStream(), cancellationToken: Token));
        Assert.Equal("old", await ValueAsync());

        // The member may take a moment to notice that the broken upload has ended.
        await UntilAsync(async () =>
        {
            try
            {
                snapshot.Position = 0;
                await using EtcdPreparedRestore prepared = await Client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
                return prepared.KeyCount == 1;
            }
            catch (EtcdUnavailableException)
            {
                return false;
            }
        });
    }

    private async Task ResetAsync(string value)
    {
        await Client.Kv.DeleteAsync(EtcdRange.All, cancellationToken: Token);
        await Client.Kv.PutAsync("k", value, cancellationToken: Token);
    }

    private async Task<string> ValueAsync() => (await Client.Kv.GetAsync("k", cancellationToken: Token))!.Value.ToString();

    private async Task<MemoryStream> SaveAsync()
    {
        var saved = new MemoryStream();
        await using EtcdSnapshotStream snapshot = await Client.Maintenance.SnapshotAsync(cancellationToken: Token);
        await snapshot.CopyToAsync(saved, Token);
        saved.Position = 0;
        return saved;
    }

    /// <summary>Its second half cannot be read.</summary>
    private sealed class BrokenStream(byte[] content) : MemoryStream(content)
    {
        public IOException Failure { get; } = new("the disk is broken");

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            Position > Length / 2 ? throw Failure : base.ReadAsync(buffer[..Math.Min(buffer.Length, 1000)], cancellationToken);
    }

    private sealed class DisposedStream : MemoryStream
    {
        public override bool CanRead => false;
    }
}
