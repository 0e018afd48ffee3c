using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Security.Cryptography;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

namespace Etcd.Server.Archive;

/// <summary>An archive in an S3-compatible bucket. Calls block until the store has responded, or has stopped making progress.</summary>
internal sealed class S3ArchiveTarget : IArchiveTarget
{
    private const string Scheme = "s3://";
    private const int ReadAttempts = 3;

    // An upload that sits in socket buffers or in a proxy shows no progress while it drains. It gets the extra time to do so at this rate.
    private const int DrainBytesPerSecond = 100_000;
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(30);

    private readonly string _endpoint;
    private readonly AWSCredentials? _credentials;
    private readonly string _bucket;
    private readonly string _prefix;
    private readonly CancellationToken _stopping;
    private S3Session? _session;

    /// <summary>Creates the client. It connects at the first call.</summary>
    /// <param name="place">The bucket and prefix: <c>s3://bucket/prefix</c>.</param>
    /// <param name="endpoint">
    /// The URL of an S3-compatible store; empty for Amazon S3, unless the AWS SDK's own settings say otherwise.
    /// </param>
    /// <param name="stopping">Cancels calls.</param>
    /// <param name="credentials">The credentials; null to use the AWS default credential chain.</param>
    /// <exception cref="FormatException">The place or the endpoint is malformed.</exception>
    public S3ArchiveTarget(string place, string endpoint, CancellationToken stopping, AWSCredentials? credentials = null)
    {
        string[] parts = place[Scheme.Length..].Split('/', 2);
        if (parts[0].Length == 0)
            throw new FormatException($"\"{place}\" names no bucket; use s3://bucket/prefix");

        if (endpoint.Length > 0 && !(Uri.TryCreate(endpoint, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https"))
            throw new FormatException($"\"{endpoint}\" is not an S3 endpoint URL; use https://host:port");

        _bucket = parts[0];
        _prefix = parts.Length > 1 && parts[1].Trim('/') is { Length: > 0 } prefix ? prefix + "/" : "";
        _stopping = stopping;
        _endpoint = endpoint;
        _credentials = credentials;
    }

    /// <summary>The clock for timeouts.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    public static bool Matches(string place) => place.StartsWith(Scheme, StringComparison.Ordinal);

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string folder) => List(folder, "");

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string folder, string after) => Run("list", folder, StallTimeout, async (client, cancel) =>
    {
        var names = new List<string>();
        string prefix = _prefix + folder;
        var request = new ListObjectsV2Request { BucketName = _bucket, Prefix = prefix, Delimiter = "/" };
        if (after.Length > 0)
            request.StartAfter = prefix + after;

        ListObjectsV2Response answer;
        do
        {
            answer = await client.ListObjectsV2Async(request, cancel).ConfigureAwait(false);
            names.AddRange((answer.S3Objects ?? []).Select(o => o.Key[prefix.Length..]));
            names.AddRange((answer.CommonPrefixes ?? []).Select(p => p[prefix.Length..]));
            request.ContinuationToken = answer.NextContinuationToken;
        }
        while (answer.IsTruncated == true);
        names.Sort(StringComparer.Ordinal);
        return names;
    });

    /// <inheritdoc/>
    public byte[]? Read(string name) => Run("read", name, StallTimeout, async (client, cancel) =>
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await ReadOnceAsync(client, _prefix + name, cancel).ConfigureAwait(false);
            }
            catch (IOException) when (attempt < ReadAttempts)
            {
                // The SDK retries requests, but not a response body that was interrupted.
            }
        }
    });

    /// <inheritdoc/>
    public void Write(string name, ReadOnlyMemory<byte> content)
    {
        var request = new PutObjectRequest
        {
            BucketName = _bucket,
            Key = _prefix + name,
            InputStream = new MemoryStream(content.ToArray(), writable: false),
            // One signature for the whole object, which every store checks.
            UseChunkEncoding = false,
            // Object Lock requires a checksum. For Amazon the SDK adds a CRC; this is the one that all other stores know.
            MD5Digest = _endpoint.Length > 0 ? ContentMd5(content.Span) : null,
        };
        TimeSpan timeout = StallTimeout + TimeSpan.FromSeconds(content.Length / DrainBytesPerSecond);
        Run("write", name, timeout, (client, cancel) => client.PutObjectAsync(request, cancel));
    }

    /// <inheritdoc/>
    public void Delete(string name) => Run("delete", name, StallTimeout, async (client, cancel) =>
    {
        try
        {
            return await client.DeleteObjectAsync(_bucket, _prefix + name, cancel).ConfigureAwait(false);
        }
        catch (AmazonS3Exception e) when (IsMissingObject(e))
        {
            // Unlike S3, Google Cloud Storage reports this.
            return null;
        }
    });

    /// <inheritdoc/>
    public void Dispose() => CloseSession();

    [SuppressMessage("Security", "CA5351", Justification = "S3 prescribes MD5, which only detects transmission errors here.")]
    private static string ContentMd5(ReadOnlySpan<byte> content) => Convert.ToBase64String(MD5.HashData(content));

    private static bool IsMissingObject(AmazonS3Exception error) => error.StatusCode == HttpStatusCode.NotFound && error.ErrorCode != "NoSuchBucket";

    private async Task<byte[]?> ReadOnceAsync(AmazonS3Client client, string key, CancellationToken cancel)
    {
        try
        {
            using GetObjectResponse answer = await client.GetObjectAsync(_bucket, key, cancel).ConfigureAwait(false);
            using var content = new MemoryStream((int)answer.ContentLength);
            await answer.ResponseStream.CopyToAsync(content, cancel).ConfigureAwait(false);
            return content.Length == answer.ContentLength
                ? content.ToArray()
                : throw new IOException($"only {content.Length} of {answer.ContentLength} bytes arrived");
        }
        catch (AmazonS3Exception e) when (IsMissingObject(e))
        {
            return null;
        }
    }

    private T Run<T>(string verb, string name, TimeSpan stallTimeout, Func<AmazonS3Client, CancellationToken, Task<T>> call)
    {
        try
        {
            _session ??= new S3Session(_endpoint, _credentials);
            return _session.Run(call, stallTimeout, Clock, _stopping);
        }
        catch (Exception e)
        {
            // The next call starts with new connections and looks for credentials again, so no failure is cached.
            CloseSession();
            _stopping.ThrowIfCancellationRequested();
            // .NET's message quotes the proxy's URL with its password, so it is not kept as the inner exception either.
            if (e.GetBaseException() is HttpRequestException { HttpRequestError: HttpRequestError.ProxyTunnelError } refusal)
            {
                throw new IOException(
                    $"{verb} {Scheme}{_bucket}/{_prefix}{name}: the proxy refused the connection with status {(int?)refusal.StatusCode}");
            }

            // Credential providers throw exceptions of many types. A failure to assume a role has its reason in the inner one.
            string reason = e is AmazonClientException { InnerException: { } inner } ? $"{e.Message}: {inner.Message}" : e.Message;
            throw new IOException($"{verb} {Scheme}{_bucket}/{_prefix}{name}: {reason}", e);
        }
    }

    private void CloseSession() => Interlocked.Exchange(ref _session, null)?.Dispose();
}
