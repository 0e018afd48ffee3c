using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Serialization;
using Etcd.Client;
using Etcd.Configuration;
using Medallion.Threading;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.FeatureManagement;

namespace Etcd.Testing.Tests.Services;

/// <summary>The base class of a compiled README sample, with the names that samples take for granted.</summary>
[SuppressMessage("Style", "IDE1006", Justification = "Samples use these as variables.")]
internal abstract partial class SampleSurroundings
{
    private WebApplication? _app;

    /// <summary>A started service, from which the sample takes what it would have injected.</summary>
    public IServiceProvider Running { get; set; } = null!;

    /// <summary>The sample's own application, which starts after the sample has added to it.</summary>
    public WebApplicationBuilder builder { get; set; } = null!;

    public WebApplication app => _app ??= Build();

    public EtcdConfigurationSource source { get; } = new();

    public EtcdSession session { get; set; } = null!;

    public EtcdCache cache { get; set; } = null!;

    public string ConnectionString => builder.Configuration.GetConnectionString("etcd")!;

    public string TemporaryFile { get; } = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());

    protected static string[] args => [];

    protected static Vault vault => new();

    protected static CancellationToken stopping => TestContext.Current.CancellationToken;

    protected string CertificateFile => field ??= WriteCertificate();

    protected IServiceCollection services => builder.Services;

    protected IEtcdClient client => Running.GetRequiredService<IEtcdClient>();

    protected IEtcdLocks locks => Running.GetRequiredService<IEtcdLocks>();

    protected IDistributedLockProvider provider => Running.GetRequiredService<IDistributedLockProvider>();

    protected IFeatureManager features => Running.GetRequiredService<IFeatureManager>();

    protected IConfigurationRoot root => (IConfigurationRoot)Running.GetRequiredService<IConfiguration>();

    protected ILoggerFactory loggerFactory => Running.GetRequiredService<ILoggerFactory>();

    public virtual Task RunSampleAsync() => Task.CompletedTask;

    protected static int Number(EtcdValue? value) => int.Parse(value?.ToString() ?? "0", CultureInfo.InvariantCulture);

    protected static Task WorkAsync(CancellationToken lost) => Task.FromResult(lost);

    protected static Task CleanUpAsync(CancellationToken lost) => WorkAsync(lost);

    protected static Task WriteReportAsync(CancellationToken lost = default) => WorkAsync(lost);

    private string WriteCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest("CN=orders", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(1));
        File.WriteAllLines(TemporaryFile, [certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
        return TemporaryFile;
    }

    // Adds the client and the provider for a sample that builds on an earlier one.
    private WebApplication Build()
    {
        if (!services.Any(static service => service.ServiceType == typeof(IEtcdClient)))
            builder.AddEtcdClient("etcd");
        if (services.Any(static service => service.ServiceType.Name == "ValidationRequest"))
            builder.AddEtcdConfiguration("etcd", static settings => settings.UseLayers = true);
        if (!((IConfigurationRoot)builder.Configuration).GetEtcdProviders().Any())
        {
            source.ConnectionString = ConnectionString;
            source.ReloadOnChange = true;
            builder.Configuration.Sources.Add(source.Selections.Count == 0 ? source.AddLayers("config/", builder.Environment) : source);
        }

        return builder.Build();
    }

    internal sealed record Window(int Width, int Height);

    [JsonSerializable(typeof(Window))]
    internal sealed partial class AppJson : JsonSerializerContext;

    internal sealed class PaintOptions
    {
        public string? Color { get; set; }
    }

    internal sealed class ShopOptions
    {
        public int Limit { get; set; }
    }

    internal sealed class Vault
    {
        public Task<string> GetSecretAsync(string name, CancellationToken cancellation) => Task.Run(() => name, cancellation);
    }

    internal sealed class Scheduler : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);
    }
}
