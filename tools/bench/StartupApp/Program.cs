// The application that `bench startup` measures. Once started, it prints its CPU ms, JIT ms, compiled methods and number of settings.
// Each setup has its own method, so that a run loads only the assemblies that it uses.
using System.Runtime;
using Grpc.Core;

(string setup, string url, string prefix) = (args[0], args[1], args[2]);
WebApplicationBuilder builder = WebApplication.CreateBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning);
if (setup == "dotnet-etcd")
    ReadWithDotnetEtcd(builder, url, prefix);
else if (setup == "plain")
    AddPlain(builder, url, prefix);
else if (setup == "reports")
    AddWithReports(builder, url, prefix);

WebApplication app = builder.Build();
app.MapGet("/", () => "Hello");
app.Urls.Add("http://127.0.0.1:0");
app.Start();
long cpu = (long)Environment.CpuUsage.TotalTime.TotalMilliseconds;
long jit = (long)JitInfo.GetCompilationTime().TotalMilliseconds;
long methods = JitInfo.GetCompiledMethodCount();
Console.WriteLine("Started");
Console.WriteLine($"{cpu} {jit} {methods} {app.Configuration.GetSection("Shop").GetChildren().Count()}");
app.StopAsync().GetAwaiter().GetResult();

static void ReadWithDotnetEtcd(WebApplicationBuilder builder, string url, string prefix)
{
    var client = new dotnet_etcd.EtcdClient(url, configureChannelOptions: options => options.Credentials = ChannelCredentials.Insecure);
    foreach ((string key, string value) in client.GetRangeVal(prefix))
        builder.Configuration[key[prefix.Length..].Replace('/', ':')] = value;
}

static void AddPlain(WebApplicationBuilder builder, string url, string prefix) =>
    builder.Configuration.AddEtcd(url, prefix, reloadOnChange: true);

static void AddWithReports(WebApplicationBuilder builder, string url, string prefix)
{
    builder.AddEtcdConfiguration("etcd", settings =>
    {
        settings.ConnectionString = url;
        settings.Prefixes.Add(prefix);
        settings.ReportStatus = true;
    });
    builder.Services.AddOptions<ShopOptions>().BindConfiguration("Shop").Validate(options => options.Key0 is not null);
}

internal sealed class ShopOptions
{
    public string? Key0 { get; set; }
}
