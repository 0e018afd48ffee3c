using Amazon.Runtime;
using Amazon.S3;
using Etcd.Server.Primitives;

namespace Etcd.Server.Archive;

/// <summary>
/// An S3 client with its credentials and connections. A call may take any time as long as bytes keep moving. The SDK's own timeout cannot
/// express that: it limits a whole upload, and does not cover the body of a response.
/// <para>One call at a time. After a failed call, the session must be disposed.</para>
/// </summary>
internal sealed class S3Session : HttpClientFactory, IDisposable
{
    private readonly CancellationTokenSource _closed = new();
    private readonly HttpClient _http;
    private readonly S3Credentials _environment;
    private readonly Lazy<AmazonS3Client> _client;
    private volatile Action? _progressed;

    /// <param name="endpoint">The URL of the store; empty for Amazon's.</param>
    /// <param name="credentials">The credentials; null to take them from the environment.</param>
    public S3Session(string endpoint, AWSCredentials? credentials)
    {
        CancellationToken closed = _closed.Token;
        var handler = new SocketsHttpHandler
        {
            // The SDK follows redirects itself, because it has to sign them.
            AllowAutoRedirect = false,
            // No spans: the archive polls every few seconds, which would bury the traces of clients.
            ActivityHeadersPropagator = null,
            ConnectCallback = TcpDialer.OpenAsync,
            PlaintextStreamFilter = (context, _) => new(new ProgressStream(context.PlaintextStream, () => _progressed?.Invoke(), closed)),
        };
        _http = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        _environment = new S3Credentials(this);
        // Created within the first call, and so under its timeout: finding the region may use the network.
        _client = new(() => new AmazonS3Client(credentials ?? _environment, ConfigOf(endpoint)));
    }

    /// <summary>The region in signatures for a custom endpoint. Without it, the SDK would query the instance metadata service.</summary>
    public static string SigningRegion =>
        Environment.GetEnvironmentVariable("AWS_REGION") ?? Environment.GetEnvironmentVariable("AWS_DEFAULT_REGION") ?? "us-east-1";

    /// <summary>Blocks until a call has ended, including any request for credentials.</summary>
    /// <exception cref="TimeoutException">No byte was sent or received for <paramref name="stallTimeout"/>.</exception>
    public T Run<T>(Func<AmazonS3Client, CancellationToken, Task<T>> call, TimeSpan stallTimeout, TimeProvider clock, CancellationToken stopping)
    {
        stopping.ThrowIfCancellationRequested();
        var stalled = new TaskCompletionSource();
        using ITimer timer = clock.CreateTimer(_ => stalled.TrySetResult(), null, stallTimeout, Timeout.InfiniteTimeSpan);
        _progressed = () => timer.Change(stallTimeout, Timeout.InfiniteTimeSpan);

        // On another thread, because parts of the SDK block and ignore cancellation.
        CancellationToken closed = _closed.Token;
        Task<T> running = Task.Run(() => CallAsync(call, closed), closed);
        Task.WaitAny([running, stalled.Task], stopping);
        return running.IsCompleted
            ? running.GetAwaiter().GetResult()
            : throw new TimeoutException(
                $"no progress for {stallTimeout.TotalSeconds:F0} seconds{(_environment.IsFetching ? " while getting credentials" : "")}");
    }

    public override HttpClient CreateHttpClient(IClientConfig clientConfig) => _http;

    public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => false;

    public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;

    /// <summary>Also aborts a call that <see cref="Run"/> has given up on.</summary>
    public void Dispose()
    {
        _closed.Cancel();
        _closed.Dispose();
        _http.Dispose();
        _environment.Dispose();
        if (_client.IsValueCreated)
            _client.Value.Dispose();
    }

    private async Task<T> CallAsync<T>(Func<AmazonS3Client, CancellationToken, Task<T>> call, CancellationToken closed)
    {
        try
        {
            return await call(_client.Value, closed).ConfigureAwait(false);
        }
        catch (Exception) when (closed.IsCancellationRequested)
        {
            // No caller is left to observe a fault.
            throw new OperationCanceledException(closed);
        }
    }

    private AmazonS3Config ConfigOf(string endpoint)
    {
        var config = new AmazonS3Config { HttpClientFactory = this };
        if (endpoint.Length == 0)
            return config;

        config.ServiceURL = endpoint;
        config.AuthenticationRegion = SigningRegion;
        // Other stores rarely support a host name per bucket, or the newest checksum algorithms.
        config.ForcePathStyle = true;
        config.RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED;
        config.ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED;
        return config;
    }
}
