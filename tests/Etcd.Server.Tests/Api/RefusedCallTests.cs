using System.IO.Compression;
using System.Net.Http.Headers;
using Etcd.Server.Api.Calls;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Goal: what is no call that can be served is refused with a grpc-go server's status, which etcd's clients and their users know. Method: calls by
/// hand to a whole member that reads 526,288 bytes of a message; the answers are those that etcd 3.5.16 gave to the same bytes.
/// </summary>
public sealed class RefusedCallTests
{
    private const string RangeMethod = "/etcdserverpb.KV/Range";
    private const string WatchMethod = "/etcdserverpb.Watch/Watch";
    private const int MessageBytesMax = 526_288;

    // Asks for the key "k".
    private static readonly byte[] Request = [0, 0, 0, 0, 3, 0x0a, 1, (byte)'k'];

    public static TheoryData<string, string, int, string> Unknown => new()
    {
        { "/etcdserverpb.KV/Nothing", "a method", 12, "unknown method Nothing for service etcdserverpb.KV" },
        { "/no.such.Service/Nothing", "a service", 12, "unknown service no.such.Service" },
        { "/a/b/c", "a longer path", 12, "unknown service a/b" },
        { "/Nothing", "a shorter path", 12, "malformed method name: \"/Nothing\"" },
    };

    public static TheoryData<string, int, string> Timeouts => new()
    {
        { "1", 13, "malformed grpc-timeout: transport: timeout string is too short: \"1\"" },
        { "123456789S", 13, "malformed grpc-timeout: transport: timeout string is too long: \"123456789S\"" },
        { "1x", 13, "malformed grpc-timeout: transport: timeout unit is not recognized: \"1x\"" },
        { "1.5S", 13, "malformed grpc-timeout: strconv.ParseInt: parsing \"1.5\": invalid syntax" },
        { "0S", 4, "context deadline exceeded" },
        { "-1S", 4, "context deadline exceeded" },
        { "1n", 4, "context deadline exceeded" },
        { "99999999H", 0, "" },
        { "12345678u", 0, "" },
    };

    public static TheoryData<string, byte[], int, string> Heads => new()
    {
        { RangeMethod, [0, 0, 8, 7, 0xd7], 8, "grpc: received message larger than max (526295 vs. 526288)" },
        { WatchMethod, [0, 0, 8, 7, 0xd7], 8, "grpc: received message larger than max (526295 vs. 526288)" },
        { "/etcdserverpb.Lease/LeaseGrant", [0, 0, 8, 7, 0xd7], 8, "grpc: received message larger than max (526295 vs. 526288)" },
        { RangeMethod, [0, 255, 255, 255, 255], 8, "grpc: received message larger than max (4294967295 vs. 526288)" },
        { RangeMethod, [7, 0, 0, 0, 0], 13, "grpc: received unexpected payload format 7" },
    };

    [Theory]
    [MemberData(nameof(Unknown))]
    public async Task Unknown_method_is_unimplemented(string path, string what, int status, string text)
    {
        await using ApiHost host = await StartAsync();
        Assert.True((status, text) == await CallAsync(host, path, Request), what);
    }

    [Theory]
    [MemberData(nameof(Timeouts))]
    [Trait("Category", "CI")]
    public async Task A_timeout_is_read_as_etcd_reads_it(string timeout, int status, string text)
    {
        await using ApiHost host = await StartAsync();
        Assert.Equal((status, text), await CallAsync(host, RangeMethod, Request, ("grpc-timeout", timeout)));
    }

    [Theory]
    [MemberData(nameof(Heads))]
    public async Task A_message_that_is_not_read_is_refused_with_its_numbers(string method, byte[] head, int status, string text)
    {
        await using ApiHost host = await StartAsync();
        Assert.Equal((status, text), await CallAsync(host, method, [.. head, 1, 2, 3]));
    }

    [Fact]
    public async Task Watch_reports_an_oversized_request_after_its_pending_responses()
    {
        await using ApiHost host = await StartAsync();
        byte[] create = [0, 0, 0, 0, 5, 0x0a, 3, 0x0a, 1, (byte)'k'];
        Assert.Equal(
            (8, "grpc: received message larger than max (526295 vs. 526288)"), await CallAsync(host, WatchMethod, [.. create, 0, 0, 8, 7, 0xd7, 1, 2, 3]));
    }

    [Fact]
    public async Task Size_limit_applies_to_the_decompressed_message()
    {
        await using ApiHost host = await StartAsync();
        Assert.Equal((0, ""), await CallAsync(host, RangeMethod, Frame(Gzip(Request[5..])), ("grpc-encoding", "gzip")));
        Assert.Equal(
            (8, "grpc: message after decompression larger than max 526288"),
            await CallAsync(host, RangeMethod, Frame(Gzip(new byte[MessageBytesMax + 1])), ("grpc-encoding", "gzip")));
        (int status, string text) = await CallAsync(host, RangeMethod, Frame([1, 2, 3]), ("grpc-encoding", "gzip"));
        Assert.Equal(13, status);
        Assert.StartsWith("grpc: failed to decompress the received message: ", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/a%2F/größe", "unknown service")]
    [InlineData("/100%25/x", "unknown service 100%")]
    public void A_status_fits_into_a_header(string path, string text)
    {
        IHeaderDictionary headers = new HeaderDictionary();
        CallStatus.Write(headers, UnknownCall.Refuse(Uri.UnescapeDataString(path), _ => false));
        string written = headers.GrpcMessage.ToString();
        Assert.All(written, c => Assert.InRange(c, ' ', '~'));
        Assert.StartsWith(text, Uri.UnescapeDataString(written), StringComparison.Ordinal);
    }

    private static Task<ApiHost> StartAsync() => ApiHost.StartAsync(options => options with { MaxRequestBytes = MessageBytesMax - (512 * 1024) });

    private static async Task<(int Status, string Text)> CallAsync(ApiHost host, string path, byte[] body, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Version = System.Net.HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(body),
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        foreach ((string name, string value) in headers)
            request.Headers.Add(name, value);

        using HttpResponseMessage answer = await host.Http.SendAsync(request, TestContext.Current.CancellationToken);
        HttpResponseHeaders ending = answer.Headers.Contains("grpc-status") ? answer.Headers : answer.TrailingHeaders;
        string text = ending.TryGetValues("grpc-message", out IEnumerable<string>? texts) ? texts.Single() : "";
        return (int.Parse(ending.GetValues("grpc-status").Single(), System.Globalization.CultureInfo.InvariantCulture), Uri.UnescapeDataString(text));
    }

    private static byte[] Frame(byte[] compressed) => [1, 0, 0, (byte)(compressed.Length >> 8), (byte)compressed.Length, .. compressed];

    private static byte[] Gzip(byte[] message)
    {
        using var target = new MemoryStream();
        using (var gzip = new GZipStream(target, CompressionLevel.Fastest))
            gzip.Write(message);

        return target.ToArray();
    }
}
