using System.Diagnostics;
using Etcd.Client;
using Etcd.Client.Hosting;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Configuration.Tests.Rollouts.Harms;

/// <summary>One plain harm for each signal.</summary>
internal static class BasicHarms
{
    private static readonly Harm Mode = new("Mode", "good", "bad");
    private static readonly Method<string, string> Price = new(MethodType.Unary, "Shop", "Price", Marshallers.StringMarshaller, Marshallers.StringMarshaller);

    public static Dictionary<string, Func<Harm>> All { get; } = new()
    {
        ["an exception"] = static () => Endpoint(static _ => throw new InvalidOperationException(), "failed with the candidate"),
        ["a typo in AllowedHosts"] = static () => new("AllowedHosts", "127.0.0.1", "127.0.0.l") { Map = static app => app.MapGet("/", static () => "ok"), Reason = "got 4xx" },
        ["a redirect to the login"] = static () => Endpoint(Results.Redirect("/login").ExecuteAsync, "were redirected"),
        ["an exception after the headers"] = static () => Endpoint(
            static async context =>
            {
                await context.Response.WriteAsync("o");
                throw new InvalidOperationException();
            },
            "failed with the candidate"),
        ["requests that take 4 s"] = static () => Endpoint(static context => Task.Delay(TimeSpan.FromSeconds(4), context.RequestAborted), "HTTP requests") with
        {
            IsServed = static async (http, token) =>
            {
                long start = Stopwatch.GetTimestamp();
                await http.GetStringAsync(http.BaseAddress, token);
                return Stopwatch.GetElapsedTime(start).TotalSeconds < 3.9;
            },
        },
        ["a gRPC method that throws"] = static () => Mode with
        {
            UsesHttp2 = true,
            Add = static builder => builder.Services.AddSingleton<IServiceMethodProvider<Shop>, Shop>().AddGrpc(),
            Map = static app => app.MapGrpcService<Shop>(),
            IsServed = static async (http, token) =>
            {
                using var channel = GrpcChannel.ForAddress(http.BaseAddress!, new() { HttpClient = http });
                return await channel.CreateCallInvoker().AsyncUnaryCall(Price, null, new(cancellationToken: token), "tea") == "ok";
            },
            Reason = "failed with the candidate",
        },
        ["a password that locks a shared account"] = static () =>
        {
            List<IConfiguration> all = [];
            return Mode with
            {
                Add = builder => all.Add(builder.Configuration),
                Map = app => app.MapGet("/", () => all.Exists(IsBad) ? throw new InvalidOperationException("The account is locked.") : "ok"),
                Reason = "failed with the candidate",
            };
        },
        ["a dependency that fails behind a fallback"] = static () => new("Prices", "{backend}/v2", "{backend}/v1")
        {
            MapBackend = static app => app.MapGet("/v2", static () => "ok"),
            Add = static builder => builder.Services.AddHttpClient(),
            Map = static app => app.MapGet("/", static async (HttpClient http, IConfiguration settings) =>
            {
                using HttpResponseMessage response = await http.GetAsync(new Uri(settings["Prices"]!));
                return response.IsSuccessStatusCode ? "ok" : "no prices";
            }),
            Reason = "Outgoing requests",
        },
        ["a leader service that throws"] = static () => Work(static (services, name) => services.AddEtcdLeaderElection(name).AddLeaderService<Worker>(), "Election"),
        ["a job that throws"] = static () => Work(static (services, name) => services.AddEtcdSchedule<Worker>(name, TimeSpan.FromSeconds(1)), "Schedule"),
        ["a partition service that throws"] = static () => Work(static (services, name) => services.AddEtcdPartitions(name, 4).AddPartitionService<Worker>(), "Partitions"),
        ["a worker that stops its host"] = static () => Work(static (services, _) => services.AddHostedService<Worker>(), "Worker"),
    };

    private static bool IsBad(IConfiguration settings) => settings["Mode"] == "bad";

    private static Harm Endpoint(RequestDelegate bad, string reason) =>
        Mode with { Map = app => app.MapGet("/", context => IsBad(app.Configuration) ? bad(context) : context.Response.WriteAsync("ok")), Reason = reason };

    private static Harm Work(Action<IServiceCollection, string> add, string reason)
    {
        (Output output, string name) = (new Output(), $"{Guid.NewGuid():N}");
        return Mode with { Add = builder => add(builder.Services.AddSingleton(output), name), IsServed = (_, _) => Task.FromResult(output.IsComplete()), Reason = reason };
    }

    private sealed class Output
    {
        private int _dropped;

        public void Drop() => Interlocked.Increment(ref _dropped);

        public bool IsComplete() => Interlocked.Exchange(ref _dropped, 0) == 0;
    }

    private sealed class Worker(IConfiguration settings, Output output) : BackgroundService, ILeaderService, IScheduledJob, IPartitionService
    {
        public Task RunAsync(EtcdLeadership leadership, CancellationToken stoppingToken) => ExecuteAsync(stoppingToken);

        public Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken) => ExecuteAsync(stoppingToken);

        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => Task.Run(Process, stoppingToken);

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using var items = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
            while (await items.WaitForNextTickAsync(stoppingToken))
                Process();
        }

        private void Process()
        {
            if (!IsBad(settings))
                return;
            output.Drop();
            throw new InvalidOperationException();
        }
    }

    private sealed class Shop(IConfiguration settings) : IServiceMethodProvider<Shop>
    {
        public void OnServiceMethodDiscovery(ServiceMethodProviderContext<Shop> context) =>
            context.AddUnaryMethod(Price, [], (_, _, _) => IsBad(settings) ? throw new InvalidOperationException() : Task.FromResult("ok"));
    }
}
