using System.IO.Compression;
using Aspire.Hosting.Testing;
using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>
/// Three clusters on the real orchestrator, in an application like a user's: one as it comes, one with a single member and the data of the first
/// release, and one with TLS and a password.
/// </summary>
[CollectionDefinition(Collection)]
public sealed class RunningClusters : IAsyncLifetime, ICollectionFixture<RunningClusters>
{
    public const string Collection = "Running clusters";
    public const string Plain = "store";
    public const string Single = "single";
    public const string Secure = "vault";
    public const string Password = "p;w\"d='1'";

    private readonly string _directory = Directory.CreateTempSubdirectory("clusters-").FullName;

    public DistributedApplication Application { get; private set; } = null!;

    internal EtcdClusterResource PlainCluster { get; private set; } = null!;

    internal EtcdClusterResource SingleCluster { get; private set; } = null!;

    internal EtcdClusterResource SecureCluster { get; private set; } = null!;

    /// <summary>The secure cluster's archive.</summary>
    internal string Archive => Path.Combine(_directory, "archive");

    /// <summary>A program that refers to the secure cluster.</summary>
    internal ExecutableResource User { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        using var limit = new CancellationTokenSource(2 * Patience);
        IDistributedApplicationTestingBuilder builder = CreateBuilder();
        PlainCluster = builder.AddEtcd(Plain).WithMembers(3).WithDataDirectory(Path.Combine(_directory, Plain)).Resource;
        // An alarm that a test raises must stay until the test disarms it.
        SingleCluster = builder.AddEtcd(Single).WithDataDirectory(await ExtractReleasedAsync(limit.Token)).WithMemberArgs("--quota-auto-disarm=false").Resource;
        // WithBrowser comes first: the page must see the later calls too.
        IResourceBuilder<EtcdClusterResource> secure = builder
            .AddEtcd(Secure).WithBrowser().WithPassword(builder.AddParameter("password", Password, secret: true)).WithTls().WithMembers(2)
            .WithArchive(Archive).WithAutoCompaction(TimeSpan.FromHours(1)).WithMemberArgs("--max-txn-ops=200");
        SecureCluster = secure.Resource;
        User = builder.AddExecutable("user", "dotnet", _directory, "--list-runtimes").WithReference(secure).WaitFor(secure).Resource;
        builder.AddExecutable("limited", "dotnet", _directory, "--list-runtimes").WithEtcdUser(secure, ["shared/"], ["own/"]).WaitFor(secure);
        Application = await builder.BuildAsync(limit.Token);
        await Application.StartAsync(limit.Token);
        foreach (string name in new[] { Plain, "store-0", "store-1", "store-2", Single, Secure, "vault-browser" })
            await Application.ResourceNotifications.WaitForResourceHealthyAsync(name, limit.Token);
    }

    /// <summary>A builder whose application starts the server that was just built.</summary>
    internal static IDistributedApplicationTestingBuilder CreateBuilder() => DistributedApplicationTestingBuilder.Create(
        ["DcpPublisher:WaitForResourceCleanup=true", "Logging:LogLevel:Default=None"],
        static (options, _) => options.AssemblyName = "AppHost");

    internal async Task<string> ConnectionStringAsync(EtcdClusterResource cluster) =>
        (await cluster.ConnectionStringExpression.GetValueAsync(TestContext.Current.CancellationToken))!;

    internal async Task<EtcdClient> ConnectAsync(EtcdClusterResource cluster) => new(EtcdClientOptions.Parse(await ConnectionStringAsync(cluster)));

    /// <summary>A folder as the AppHost of the first release left it.</summary>
    private async Task<string> ExtractReleasedAsync(CancellationToken cancellationToken)
    {
        string folder = Path.Combine(_directory, Single);
        string data = Path.Combine(Repository.Root, "tests/Etcd.Server.Tests/testdata/folders/89f29ba.zip");
        await ZipFile.ExtractToDirectoryAsync(data, Path.Combine(folder, "single-0"), cancellationToken);
        await File.WriteAllTextAsync(Path.Combine(folder, "initial-cluster"), $"single-0=http://localhost:{FreePorts.TakeRow(2) + 1}\n", cancellationToken);
        return folder;
    }

    public async ValueTask DisposeAsync()
    {
        await Application.StopAsync(CancellationToken.None);
        await Application.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }
}
