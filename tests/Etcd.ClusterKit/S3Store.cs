using System.Globalization;
using Amazon.Runtime;
using Amazon.S3;
using Etcd.TestKit.Processes;

namespace Etcd.ClusterKit;

/// <summary>
/// SeaweedFS as a store with the protocol of S3, on this machine and with one bucket. It checks signatures. Disposing it kills it.
/// </summary>
internal sealed class S3Store : IAsyncDisposable
{
    private const string Key = "archive";
    private const string Secret = "only for tests";

    private readonly TempFolder _folder = new();
    private readonly CapturedProcess _process;
    private readonly IEnumerable<int> _ports;

    private S3Store()
    {
        string[] ports =
        [
            "master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc", "s3.port",
        ];
        int first = FreePorts.TakeRow(ports.Length);
        _ports = Enumerable.Range(first, ports.Length);
        Endpoint = string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{first + ports.Length - 1}");
        _process = CapturedProcess.Start(
            "weed",
            [
                "-logtostderr=true", "server", "-s3", "-filer", $"-dir={_folder.Path}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                .. ports.Select((name, i) => $"-{name}={first + i}"), "-s3.port.iceberg=0",
                $"-s3.localSocket={_folder.File("s3")}", $"-filer.localSocket={_folder.File("filer")}",
                // It reserves nothing, but takes no more volumes than the disk has room for at their largest size.
                "-master.volumeSizeLimitMB=64", "-volume.max=0",
            ],
            Credentials);
    }

    /// <summary>The variables by which Amazon's SDK and the store itself know who may use it.</summary>
    public static IReadOnlyDictionary<string, string> Credentials { get; } = CredentialsWith(Secret);

    /// <summary>The bucket.</summary>
    public static string Bucket => "backups";

    /// <summary>The store's URL.</summary>
    public string Endpoint { get; }

    /// <summary>Starts the store, for a test with <c>[Needs("weed")]</c>.</summary>
    public static async Task<S3Store> StartAsync(CancellationToken cancellation)
    {
        var store = new S3Store();
        try
        {
            await store._process.WaitUntilAsync("its bucket", () => store.TryCreateBucketAsync(cancellation), cancellation);
            return store;
        }
        catch
        {
            await store.DisposeAsync();
            throw;
        }
    }

    /// <summary>The variables of somebody who has the store's key with this secret.</summary>
    public static IReadOnlyDictionary<string, string> CredentialsWith(string secret) => new Dictionary<string, string>
    {
        ["AWS_ACCESS_KEY_ID"] = Key,
        ["AWS_SECRET_ACCESS_KEY"] = secret,
        ["AWS_EC2_METADATA_DISABLED"] = "true",
    };

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        _folder.Dispose();

        // It makes them in this folder whatever its options say, and leaves them when it is killed.
        foreach (string socket in _ports.SelectMany(port => Directory.EnumerateFiles("/tmp", $"seaweedfs-*-grpc-{port}.sock")))
            File.Delete(socket);
    }

    private async ValueTask<bool> TryCreateBucketAsync(CancellationToken cancellation)
    {
        var config = new AmazonS3Config { ServiceURL = Endpoint, AuthenticationRegion = "us-east-1", ForcePathStyle = true, MaxErrorRetry = 0 };
        using var client = new AmazonS3Client(new BasicAWSCredentials(Key, Secret), config);
        try
        {
            await client.PutBucketAsync(Bucket, cancellation);
            return true;
        }
        catch (Exception e) when (e is AmazonServiceException or HttpRequestException)
        {
            // It does not listen yet, or its parts have not found each other.
            return false;
        }
    }
}
