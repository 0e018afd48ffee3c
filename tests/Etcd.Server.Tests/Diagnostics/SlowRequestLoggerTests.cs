using System.Text.Json;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting;
using Etcd.Server.Node;
using Etcd.Server.Tests.Api;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Tests.Diagnostics;

/// <summary>Goal: what is slow is told with the texts and names of etcd, and telling it makes nothing slower.</summary>
public sealed class SlowRequestLoggerTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcd-slow-");
    private readonly FakeTimeProvider _clock = new();
    private readonly ZapLoggerProvider _provider;
    private readonly ILogger _log;

    public SlowRequestLoggerTests()
    {
        _provider = new ZapLoggerProvider([File], LogFormat.Json, TimeProvider.System);
        _log = _provider.CreateLogger("Etcd.Server.Hosting.SlowRequestLog");
    }

    private string File => Path.Combine(_folder.FullName, "log");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _provider.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Slow_requests_are_logged()
    {
        // Everything takes longer than no time.
        await using ApiHost host = await ApiHost.StartAsync(
            options => options with { WarningApplyDuration = TimeSpan.Zero, WarningUnaryRequestDuration = TimeSpan.Zero }, log: _log);
        var kv = new KV.KVClient(host.Channel);
        var key = ByteString.CopyFromUtf8("a\"\n");
        var put = new PutRequest { Key = key, Value = ByteString.CopyFromUtf8("secret"), PrevKv = true };
        var range = new RangeRequest { Key = key, RangeEnd = ByteString.CopyFromUtf8("b"), SortOrder = RangeRequest.Types.SortOrder.Descend };
        var txn = new TxnRequest
        {
            Compare = { new Compare { Key = key, Target = Compare.Types.CompareTarget.Value, Value = ByteString.CopyFromUtf8("secret") } },
            Success = { new RequestOp { RequestRange = range } },
        };

        const string Range = """key:"a\"\012" range_end:"b" sort_order:DESCEND""";
        JsonElement line = await LineAsync(async () => await kv.PutAsync(put, cancellationToken: Cancel), "request", "put:<");
        Assert.Equal("apply request took too long", Text(line, "msg"));
        Assert.Equal(("warn", "0s", ""), (Text(line, "level"), Text(line, "expected-duration"), Text(line, "prefix")));
        Assert.EndsWith("""put:<key:"a\"\012" value_size:6 prev_kv:true>""", Text(line, "request"), StringComparison.Ordinal);
        Assert.StartsWith("size:", Text(line, "response"), StringComparison.Ordinal);

        line = await LineAsync(async () => await kv.RangeAsync(range, cancellationToken: Cancel), "prefix", "read-only range ");
        Assert.Equal(Range, Text(line, "request"));
        Assert.StartsWith("range_response_count:1 size:", Text(line, "response"), StringComparison.Ordinal);

        line = await LineAsync(async () => await kv.TxnAsync(txn, cancellationToken: Cancel), "prefix", "read-only txn ");
        Assert.Equal($"""compare:<target:VALUE key:"a\"\012" value_size:6> success:<request_range:<{Range}>>""", Text(line, "request"));

        line = await LineAsync(async () => await kv.PutAsync(put, cancellationToken: Cancel), "response type", "/etcdserverpb.KV/Put");
        Assert.Equal("request stats", Text(line, "msg"));
        Assert.StartsWith("127.0.0.1:", Text(line, "remote"), StringComparison.Ordinal);
        Assert.DoesNotContain("secret", LiveFile.ReadAllText(File), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Many_slow_requests_are_logged_as_a_sample_and_a_count()
    {
        var slow = new SlowRequestLogger(_log, _clock, TimeSpan.FromMilliseconds(100));
        for (int i = 0; i < SlowRequestLogger.LinesPerSecond + 5; i++)
        {
            slow.Synced(TimeSpan.FromSeconds(1.5));
        }

        await UntilAsync(() => Lines().Count == SlowRequestLogger.LinesPerSecond, "the lines");
        Assert.All(Lines(), l => Assert.Equal(("slow fdatasync", "1.5s", "1s"), (Text(l, "msg"), Text(l, "took"), Text(l, "expected-duration"))));

        // Others have lines of their own.
        slow.ReadIndexRetried(7, 500);
        await UntilAsync(() => Lines().Count == SlowRequestLogger.LinesPerSecond + 1, "another line");
        JsonElement other = Lines()[^1];
        Assert.Equal("waiting for ReadIndex response took too long, retrying", Text(other, "msg"));
        Assert.Equal(("500ms", 7), (Text(other, "retry-timeout"), other.GetProperty("sent-request-id").GetInt32()));

        _clock.Advance(TimeSpan.FromSeconds(1));
        slow.Synced(TimeSpan.FromSeconds(2));
        await UntilAsync(() => Lines().Count == SlowRequestLogger.LinesPerSecond + 2, "the next line");
        Assert.Equal(("2s", 5), (Text(Lines()[^1], "took"), Lines()[^1].GetProperty("left-out").GetInt32()));
    }

    [Fact]
    public void Logged_request_text_omits_passwords_and_tokens()
    {
        const string Secret = "secret";
        InternalRaftRequest[] requests =
        [
            new() { AuthUserAdd = new AuthUserAddRequest { Name = "ann", Password = Secret, HashedPassword = Secret } },
            new() { AuthUserChangePassword = new AuthUserChangePasswordRequest { Name = "ann", Password = Secret, HashedPassword = Secret } },
            new() { Authenticate = new InternalAuthenticateRequest { Name = "ann", Password = Secret, SimpleToken = Secret } },
        ];
        Assert.Equal(
            ["auth_user_add:<name:\"ann\">", "auth_user_change_password:<name:\"ann\">", "authenticate:<name:\"ann\">"], requests.Select(RequestText.Of));
    }

    [Fact]
    public async Task Refused_request_logs_its_error_and_a_malformed_one_its_size()
    {
        var slow = new SlowRequestLogger(_log, _clock, TimeSpan.FromMilliseconds(100));
        slow.Applied(new SlowRequest(SlowRequestKind.Entry, TimeSpan.FromSeconds(61), new byte[] { 0xff, 0xff }, EtcdErrors.Compacted, 0));
        await UntilAsync(() => Lines().Count == 1, "the line");
        JsonElement line = Lines()[0];
        Assert.Equal(
            ("1m1s", "2 bytes", "", EtcdErrors.Compacted.Text), (Text(line, "took"), Text(line, "request"), Text(line, "response"), Text(line, "error")));
    }

    private static string Text(JsonElement line, string name) => line.GetProperty(name).GetString()!;

    /// <summary>Asks until that is among what was told: of much that is slow at a time not all is.</summary>
    private async Task<JsonElement> LineAsync(Func<Task> ask, string name, string begins)
    {
        JsonElement[] found = [];
        await UntilAsync(async () =>
        {
            await ask();
            found = [.. Lines().Where(l => l.TryGetProperty(name, out JsonElement value) && value.GetString()!.Contains(begins, StringComparison.Ordinal))];
            return found.Length > 0;
        }, $"a line with {name}: {begins}");

        return found[0];
    }

    // The last line may be unfinished: a reader can see a part of a single write.
    private List<JsonElement> Lines() =>
        [.. LiveFile.ReadAllText(File).Split('\n').SkipLast(1).Select(l => JsonElement.Parse(l))];
}
