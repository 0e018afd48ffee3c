using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Api;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Diagnostics;

/// <summary>The audit log on a full disk, on a blocked pipe, and across rotations.</summary>
public sealed class AuditOutputTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task After_a_full_disk_the_gap_is_counted_on_a_line_of_its_own()
    {
        var logger = new FakeLogger();
        using var disk = new DiskThatFillsOnce();
        using var output = new AuditOutput(disk, TimeProvider.System, logger);

        output.Add("torn\n"u8.ToArray());
        output.Add("whole\n"u8.ToArray());

        await UntilAsync(() => disk.Text.EndsWith("whole\n", StringComparison.Ordinal), "the second record");
        Assert.Matches("""^to\n{"time":"[^"]+Z","dropped":1}\nwhole\n$""", disk.Text);
        Assert.Equal(LogLevel.Error, logger.LatestRecord.Level);
    }

    [Fact]
    [Needs("mkfifo")]
    public async Task Writes_continue_while_the_output_is_blocked_and_drops_are_counted()
    {
        using var folder = new TempFolder();
        await CapturedProcess.RunAsync("mkfifo", [folder.File("pipe")], cancellation: Cancel);
        await using FileStream unread = File.Open(folder.File("pipe"), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        await using ApiHost host = await ApiHost.StartAsync(o => o with { AuditLog = folder.File("pipe") });
        long before = LoggerMetrics.DroppedAuditRecords.Value;

        await WriteAsync(host, 60);

        long after = LoggerMetrics.DroppedAuditRecords.Value;
        Assert.InRange(after - before, 1, 60);
        Assert.Contains($"etcd_server_audit_dropped_records_total {after}", (await host.Http.GetStringAsync("/metrics", Cancel)).Split('\n'));
    }

    [Fact]
    public async Task Rotation_and_a_clean_stop_lose_no_record()
    {
        using var folder = new TempFolder();
        ServerOptions flags = ServerFlags.Parse(
            ["--audit-log", folder.File("audit.log"), """--audit-log-rotation-config-json={"maxsize":1}"""], new Dictionary<string, string>()).Options;

        await using (ApiHost host = await ApiHost.StartAsync(o => o with { AuditLog = flags.AuditLog, AuditLogRotation = flags.AuditLogRotation }))
            await WriteAsync(host, 15);

        // The first file also has the record of the start.
        Assert.Equal([5, 11], Directory.GetFiles(folder.Path).Select(static file => File.ReadAllLines(file).Length).Order());
    }

    /// <summary>Each record has about 100 KB.</summary>
    private static async Task WriteAsync(ApiHost host, int records)
    {
        var delete = new RequestOp { RequestDeleteRange = new() { Key = ByteString.CopyFromUtf8(new string('k', 1000)) } };
        var txn = new TxnRequest { Success = { Enumerable.Repeat(delete, 100) } };
        for (int i = 0; i < records; i++)
            await new KV.KVClient(host.Channel).TxnAsync(txn, cancellationToken: Cancel);
    }

    private sealed class DiskThatFillsOnce : ILogOutput
    {
        public string Text { get; private set; } = "";

        public void Write(LogLevel level, string caller, ReadOnlySpan<byte> line)
        {
            bool isFull = Text.Length == 0;
            Text += Encoding.UTF8.GetString(isFull ? line[..2] : line);
            if (isFull)
                throw new IOException("No space left on device");
        }

        public void Dispose()
        {
        }
    }
}
