using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Sockets;
using System.Security;
using System.Security.Cryptography;
using Amazon.Runtime;
using Etcd.Server.Archive;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Etcd.TestKit;

/// <summary>As much of the S3 protocol as an archive uses, on a port of this machine, with faults that a test chooses.</summary>
internal sealed class FakeS3 : IAsyncDisposable
{
    private const int NamesPerAnswer = 3;

    private readonly WebApplication _server;

    private FakeS3(WebApplication server, string url) => (_server, Url) = (server, url);

    public string Url { get; }

    /// <summary>The objects: <c>/bucket/key</c>.</summary>
    public ConcurrentDictionary<string, byte[]> Objects { get; } = new(StringComparer.Ordinal);

    /// <summary>Answers a request in place of the store; false to let the store answer.</summary>
    public Func<HttpContext, Task<bool>> Fault { get; set; } = static _ => Task.FromResult(false);

    /// <summary>Whether the bucket has a default retention, with which Amazon refuses an upload that has no checksum.</summary>
    public bool HasObjectLock { get; set; }

    /// <summary>Whether the store is an older one, which knows Content-MD5 but no x-amz-checksum header or trailer.</summary>
    public bool RefusesNewChecksums { get; set; }

    public bool DeniesDeletes { get; set; }

    public ArchiveLocation Location => new("s3://bucket/backups/", Url) { Credentials = new BasicAWSCredentials("key", "secret") };

    public static async Task<FakeS3> StartAsync()
    {
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls(url).UseSockets(static sockets => sockets.CreateBoundListenSocket = endpoint =>
        {
            // On loopback the buffer would grow until it hides a slow reader from the client.
            Socket socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
            socket.ReceiveBufferSize = 256 * 1024;
            return socket;
        });
        WebApplication server = builder.Build();
        var store = new FakeS3(server, url);
        server.Run(store.AnswerAsync);
        await server.StartAsync(TestContext.Current.CancellationToken);
        return store;
    }

    /// <summary>An answer of the store that refuses a request.</summary>
    public static async Task<bool> RefuseAsync(HttpContext http, int status, string code)
    {
        http.Response.StatusCode = status;
        await http.Response.WriteAsync($"<Error><Code>{code}</Code><Message>{code} was asked for</Message></Error>");
        return true;
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private async Task AnswerAsync(HttpContext http)
    {
        if (await Fault(http))
            return;

        Assert.StartsWith("AWS4-HMAC-SHA256 Credential=key/", http.Request.Headers.Authorization.ToString(), StringComparison.Ordinal);
        string name = http.Request.Path.Value!;
        switch (http.Request.Method)
        {
            case "PUT":
                await PutAsync(http, name);
                break;
            case "DELETE" when DeniesDeletes:
                await RefuseAsync(http, 403, "AccessDenied");
                break;
            case "DELETE":
                Objects.TryRemove(name, out _);
                http.Response.StatusCode = 204;
                break;
            case "GET" when http.Request.Query.ContainsKey("list-type"):
                await ListAsync(http);
                break;
            case "GET" when Objects.TryGetValue(name, out byte[]? found):
                http.Response.ContentLength = found.Length;
                await http.Response.Body.WriteAsync(found);
                break;
            default:
                await RefuseAsync(http, 404, "NoSuchKey");
                break;
        }
    }

    private async Task PutAsync(HttpContext http, string name)
    {
        using var content = new MemoryStream();
        await http.Request.Body.CopyToAsync(content);
        string? digest = http.Request.Headers.ContentMD5;
        bool hasNewChecksum = http.Request.Headers.Keys.Any(
            static key => key.StartsWith("x-amz-", StringComparison.OrdinalIgnoreCase) && (key.Contains("checksum") || key.Contains("trailer")));
#pragma warning disable CA5351 // S3 prescribes MD5.
        string? refusal = RefusesNewChecksums && hasNewChecksum ? "InvalidArgument"
            : HasObjectLock && digest is null && !hasNewChecksum ? "InvalidRequest"
            : digest is not null && digest != Convert.ToBase64String(MD5.HashData(content.ToArray())) ? "BadDigest"
            : null;
#pragma warning restore CA5351
        if (refusal is null)
            Objects[name] = content.ToArray();
        else
            await RefuseAsync(http, 400, refusal);
    }

    private async Task ListAsync(HttpContext http)
    {
        string bucket = http.Request.Path.Value!.TrimEnd('/') + "/";
        string prefix = http.Request.Query["prefix"].ToString();
        int start = int.TryParse(http.Request.Query["continuation-token"], CultureInfo.InvariantCulture, out int token) ? token : 0;
        string[] names =
        [
            .. Objects.Keys.Where(k => k.StartsWith(bucket + prefix, StringComparison.Ordinal))
                .Select(k => k[bucket.Length..])
                .Where(k => string.CompareOrdinal(k, http.Request.Query["start-after"].ToString()) > 0)
                .Select(k => k.IndexOf('/', prefix.Length) is >= 0 and var end ? k[..(end + 1)] : k)
                .Distinct().Order(StringComparer.Ordinal),
        ];
        string[] page = [.. names.Skip(start).Take(NamesPerAnswer)];
        bool isTruncated = start + page.Length < names.Length;
        string items = string.Concat(page.Select(SecurityElement.Escape).Select(
            n => n!.EndsWith('/') ? $"<CommonPrefixes><Prefix>{n}</Prefix></CommonPrefixes>" : $"<Contents><Key>{n}</Key></Contents>"));
        string next = isTruncated ? $"<NextContinuationToken>{start + page.Length}</NextContinuationToken>" : "";
        http.Response.ContentType = "application/xml";
        await http.Response.WriteAsync(
            $"<ListBucketResult xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><IsTruncated>{(isTruncated ? "true" : "false")}</IsTruncated>{items}{next}</ListBucketResult>");
    }
}
