using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Etcd.Client.Hosting;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;

namespace Etcd.Configuration.Tests.Rollouts.Harms;

/// <summary>Harms that are easy to overlook. Most were written without knowledge of how stages are judged.</summary>
internal static class FieldHarms
{
    private static int s_handshakes;

    public static Dictionary<string, Func<Harm>> All { get; } = new()
    {
        ["header limit refuses large cookies"] = HeaderLimit,
        ["TLS handshakes fail"] = Handshakes,
        ["readiness drains the instance"] = Drained,
        ["empty pool parks a third"] = EmptyPool,
        ["page limit refuses a third"] = static () => Controller(new("Orders:MaxPage", "100", "10"), static third => $"/field/orders?size={(third ? 50 : 5)}"),
        ["body shorter than its length"] = static () => Controller(new("Export:Encoding", "utf-16", "utf-8"), static _ => "/field/export"),
        ["gRPC stream ends with a quota status"] = StreamQuota,
        ["proxy route loses a method"] = LostMethod,
        ["proxied download is cut off"] = CutDownload,
        ["retries slow a third"] = Retries,
        ["leader's client times out"] = static () => Worker(new("Outbox:Timeout", "00:05:00", "00:00:00.005"), static services =>
            services.AddEtcdLeaderElection(UniqueName()).AddHostedService<Outbox>()) with
        {
            MapBackend = static app => app.MapGet("/publish", static () => Task.Delay(300)),
        },
        ["job runs into its timeout"] = static () => Worker(new("Billing:Batch", "10", "0"), static services =>
            services.AddEtcdSchedule<Billing>(UniqueName(), TimeSpan.FromSeconds(1), static options => options.Timeout = TimeSpan.FromSeconds(2))),
        ["one partition of three is poisoned"] = static () => Worker(new("Consumer:MaxBytes", "4096", "512"), static services =>
            services.AddEtcdPartitions(UniqueName(), 3).AddPartitionService<Consumer>()),
    };

    // Kestrel answers 431 before any middleware runs.
    private static Harm HeaderLimit() => new("Limits:HeaderBytes", "32768", "2048")
    {
        Map = static app =>
        {
            KestrelServerLimits limits = app.Services.GetRequiredService<IOptions<KestrelServerOptions>>().Value.Limits;
            IConfiguration settings = app.Configuration;
            void Apply() => limits.MaxRequestHeadersTotalSize = settings.GetValue("Limits:HeaderBytes", 32768);
            Apply();
            app.Lifetime.ApplicationStopping.Register(ChangeToken.OnChange(settings.GetReloadToken, Apply).Dispose);
            app.MapGet("/field/account", static () => "ok");
        },
        IsServed = Mixed(static third => new(HttpMethod.Get, "/field/account") { Headers = { { "Cookie", "session=" + new string('a', third ? 3000 : 30) } } }),
    };

    // Half of the clients find no certificate. Their connections never become requests.
    private static Harm Handshakes() => new("Tls:Hosts", "shop,partner", "shop")
    {
        Add = static builder =>
        {
            using var key = ECDsa.Create();
            using X509Certificate2 created = new CertificateRequest("CN=shop", key, HashAlgorithmName.SHA256)
                .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
            X509Certificate2 certificate = X509CertificateLoader.LoadPkcs12(created.Export(X509ContentType.Pkcs12), null);
            builder.WebHost.UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, endpoint => endpoint.UseHttps(
                https => https.ServerCertificateSelector = (_, host) => builder.Configuration["Tls:Hosts"]!.Split(',').Contains(host) ? certificate : null)));
        },
        Map = static app => app.MapGet("/", static () => "ok"),
        IsServed = static async (http, token) =>
        {
            using var once = new HttpClient(new SocketsHttpHandler { SslOptions = { RemoteCertificateValidationCallback = static (_, sent, _, _) => sent?.Subject == "CN=shop" } });
            once.DefaultRequestHeaders.Host = Interlocked.Increment(ref s_handshakes) / 2 % 2 == 0 ? "shop" : "partner";
            return await once.GetStringAsync(http.BaseAddress, token) == "ok";
        },
        Reason = "Attempts to connect",
    };

    // Degraded is a 200, so nothing fails: the probes go on, and the balancer sends no more users.
    private static Harm Drained() => new("Disk:MinFreeGb", "5", "500")
    {
        Add = static builder => builder.Services.AddHealthChecks().AddCheck(
            "disk", () => builder.Configuration.GetValue<int>("Disk:MinFreeGb") <= 80 ? HealthCheckResult.Healthy() : HealthCheckResult.Degraded()),
        Map = static app =>
        {
            app.UseHealthChecks("/field/lb");
            app.MapGet("/field/home", static () => "ok");
        },
        IsServed = static async (http, token) =>
            await http.GetStringAsync(new Uri(http.BaseAddress!, "/field/lb"), token) == "Healthy"
            && await http.GetStringAsync(new Uri(http.BaseAddress!, "/field/home"), token) == "ok",
    };

    // The harmed calls do not end while the value holds, and all that do end are fast.
    private static Harm EmptyPool() => new("Database:PoolSize", "100", "0")
    {
        Map = static app => app.MapGet("/field/product", static async (bool cached, IConfiguration settings, CancellationToken token) =>
        {
            bool waited = false;
            while (!cached && settings.GetValue<int>("Database:PoolSize") == 0)
            {
                waited = true;
                await Task.Delay(100, token);
            }

            // A stopwatch in the oracle would blame a slow machine.
            return waited ? "late" : "ok";
        }),
        IsServed = Mixed(static third => new(HttpMethod.Get, $"/field/product?cached={!third}")),
    };

    private static Harm StreamQuota() => new("Feed:MaxItems", "100", "2")
    {
        UsesHttp2 = true,
        Add = static builder => builder.Services.AddSingleton<IServiceMethodProvider<Feed>, Feed>().AddGrpc(),
        Map = static app => app.MapGrpcService<Feed>(),
        IsServed = EveryThird(static async (http, third, token) =>
        {
            string wanted = third ? "abcde" : "a";
            using var channel = GrpcChannel.ForAddress(http.BaseAddress!, new GrpcChannelOptions { HttpClient = http });
            using AsyncServerStreamingCall<string> call =
                channel.CreateCallInvoker().AsyncServerStreamingCall(Feed.Read, null, new CallOptions(cancellationToken: token), wanted);
            int count = 0;
            while (await call.ResponseStream.MoveNext(token))
            {
                count++;
            }

            return count == wanted.Length;
        }),
    };

    // The 405 comes from routing, and belongs to no route.
    private static Harm LostMethod() => Proxy(new("Proxy:Routes:shop:Match:Methods:1", "POST", "PUT")
    {
        MapBackend = static app => app.Map("/field/cart", static () => "ok"),
        IsServed = Mixed(static third => new(third ? HttpMethod.Post : HttpMethod.Get, "/field/cart")),
    });

    // YARP has sent the 200 by then, and resets the connection without throwing.
    private static Harm CutDownload() => Proxy(new("Proxy:Clusters:shop:HttpRequest:ActivityTimeout", "00:05:00", "00:00:00.200")
    {
        MapBackend = static app => app.MapGet("/field/download", static async (HttpResponse response, CancellationToken token) =>
        {
            await response.WriteAsync("o", token);
            await Task.Delay(600, token);
            await response.WriteAsync("k", token);
        }),
        IsServed = Mixed(static _ => new(HttpMethod.Get, "/field/download")),
    });

    // Every caller gets a 200, and the median does not move.
    private static Harm Retries() => new("Prices:Url", "{backend}/v2", "{backend}/v1")
    {
        Add = static builder => builder.Services.AddHttpClient(),
        MapBackend = static app => app.MapGet(
            "/{**version}", static (string version, int attempt) => Results.StatusCode(version.EndsWith('1') && attempt < 2 ? 429 : 200)),
        Map = static app => app.MapGet("/field/price", static async (bool cached, IConfiguration settings, IHttpClientFactory clients, CancellationToken token) =>
        {
            using HttpClient http = clients.CreateClient();
            int attempt = 0;
            while (!cached)
            {
                using HttpResponseMessage response = await http.GetAsync(new Uri($"{settings["Prices:Url"]}?attempt={attempt}"), token);
                if (response.StatusCode != HttpStatusCode.TooManyRequests)
                {
                    response.EnsureSuccessStatusCode();
                    break;
                }

                await Task.Delay(1000 << attempt++, token);
            }

            return attempt == 0 ? "ok" : "late";
        }),
        IsServed = Mixed(static third => new(HttpMethod.Get, $"/field/price?cached={!third}")),
    };

    private static Harm Controller(Harm harm, Func<bool, string> path) => harm with
    {
        Add = static builder => builder.Services.AddControllers().AddApplicationPart(typeof(FieldController).Assembly),
        Map = static app => app.MapControllers(),
        IsServed = Mixed(third => new(HttpMethod.Get, path(third))),
    };

    private static Harm Proxy(Harm harm) => harm with
    {
        Settings = new()
        {
            ["Proxy:Routes:shop:ClusterId"] = "shop",
            ["Proxy:Routes:shop:Match:Path"] = "/field/{**rest}",
            ["Proxy:Routes:shop:Match:Methods:0"] = "GET",
            ["Proxy:Clusters:shop:Destinations:one:Address"] = "{backend}",
        },
        Add = static builder => builder.Services.AddReverseProxy().LoadFromConfig(builder.Configuration.GetSection("Proxy")),
        Map = static app => app.MapReverseProxy(),
    };

    private static Harm Worker(Harm harm, Action<IServiceCollection> add)
    {
        ConcurrentQueue<Output> outputs = new();
        return harm with
        {
            Add = builder =>
            {
                Output output = new();
                outputs.Enqueue(output);
                add(builder.Services.AddSingleton(output));
            },
            IsServed = (_, _) => Task.FromResult(outputs.All(static output => output.Delivered.Values.All(static delivered => delivered))),
        };
    }

    // Each instance has a name of its own, so that the canary does the work, whichever it is.
    private static string UniqueName() => $"field-{Guid.NewGuid():N}";

    private static Func<HttpClient, CancellationToken, Task<bool>> Mixed(Func<bool, HttpRequestMessage> create) => EveryThird(async (http, third, token) =>
    {
        using HttpRequestMessage request = create(third);
        using HttpResponseMessage response = await http.SendAsync(request, token);
        return response.IsSuccessStatusCode && await response.Content.ReadAsStringAsync(token) == "ok";
    });

    private static Func<HttpClient, CancellationToken, Task<bool>> EveryThird(Func<HttpClient, bool, CancellationToken, Task<bool>> call)
    {
        ConcurrentDictionary<Uri, int> counts = new();
        return (http, token) => call(http, counts.AddOrUpdate(http.BaseAddress!, 1, static (_, count) => count + 1) % 3 == 0, token);
    }

    private sealed class Output
    {
        public ConcurrentDictionary<int, bool> Delivered { get; } = new();
    }

    private sealed class Feed(IConfiguration settings) : IServiceMethodProvider<Feed>
    {
        public static Method<string, string> Read { get; } =
            new(MethodType.ServerStreaming, "field.Feed", "Read", Marshallers.StringMarshaller, Marshallers.StringMarshaller);

        public void OnServiceMethodDiscovery(ServiceMethodProviderContext<Feed> context) =>
            context.AddServerStreamingMethod(Read, new List<object>(), static (feed, items, stream, call) => feed.SendAsync(items, stream, call));

        private async Task SendAsync(string items, IServerStreamWriter<string> stream, ServerCallContext call)
        {
            int limit = settings.GetValue<int>("Feed:MaxItems");
            foreach (char item in items.Take(limit))
            {
                await stream.WriteAsync(new string(item, 1), call.CancellationToken);
            }

            call.Status = items.Length > limit ? new Status(StatusCode.ResourceExhausted, "Too many items.") : Status.DefaultSuccess;
        }
    }

    // It ends as cancelled, which resembles an orderly stop.
    private sealed class Outbox(IConfiguration settings, Output output) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            while (!stoppingToken.IsCancellationRequested)
            {
                using HttpClient http = new() { Timeout = settings.GetValue<TimeSpan>("Outbox:Timeout") };
                try
                {
                    await http.GetStringAsync(new Uri(new Uri(settings["Backend"]!), "/publish"), stoppingToken);
                    output.Delivered[0] = true;
                }
                catch (OperationCanceledException) when (!stoppingToken.IsCancellationRequested)
                {
                    output.Delivered[0] = false;
                    throw;
                }
            }
        }
    }

    // It honours its token by returning, so a run that timed out throws nothing.
    private sealed class Billing(IConfiguration settings, Output output) : IScheduledJob
    {
        public async Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken)
        {
            int batch = settings.GetValue<int>("Billing:Batch");
            int open = 10 - batch;
            for (; open > 0 && !stoppingToken.IsCancellationRequested; open -= batch)
            {
                await Task.Delay(50, CancellationToken.None);
            }

            output.Delivered[0] = open <= 0;
        }
    }

    private sealed class Consumer(IConfiguration settings, Output output) : IPartitionService
    {
        public async Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken)
        {
            while (!stoppingToken.IsCancellationRequested)
            {
                bool fits = (partition.Index == 0 ? 2000 : 100) <= settings.GetValue<int>("Consumer:MaxBytes");
                output.Delivered[partition.Index] = fits;
                if (!fits)
                {
                    throw new InvalidDataException("The message is too large.");
                }

                await Task.Delay(100, stoppingToken);
            }
        }
    }
}

[ApiController]
[Route("field")]
public sealed class FieldController(IConfiguration settings) : ControllerBase
{
    [HttpGet("orders")]
    public IActionResult Orders(int size) => size <= settings.GetValue<int>("Orders:MaxPage") ? Content("ok") : UnprocessableEntity("The page is too large.");

    // The length assumes two bytes a character. Kestrel notices only after the pipeline has returned a 200.
    [HttpGet("export")]
    public async Task ExportAsync(CancellationToken token)
    {
        var encoding = Encoding.GetEncoding(settings["Export:Encoding"]!);
        Response.ContentType = $"text/csv; charset={encoding.WebName}";
        Response.ContentLength = "ok".Length * sizeof(char);
        await Response.Body.WriteAsync(encoding.GetBytes("ok"), token);
    }
}
