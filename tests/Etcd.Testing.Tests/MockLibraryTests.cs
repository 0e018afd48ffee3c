using System.Reflection;
using Etcd.Client;
using Etcd.Client.Hosting;
using FakeItEasy;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Moq;
using NSubstitute;

#pragma warning disable CA2012, xUnit1051 // A call that sets up a mock is neither awaited nor cancelled.

namespace Etcd.Testing.Tests;

/// <summary>Goal: one service is tested in a host without a cluster, with each of the three common mock libraries. They share Castle.Core 5.2 here.</summary>
public sealed class MockLibraryTests
{
    private readonly EtcdLock _slot = EtcdModelFactory.Lock("semaphores/reports/1", fencingRevision: 7);
    private readonly List<EtcdTxn> _committed = [];
    private readonly EtcdScheduleChange _paused = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Moq_stubs_the_interfaces()
    {
        (Mock<IEtcdLocks> locks, Mock<IEtcdSchedule> schedule, Mock<IEtcdClient> client) = (new(), new(), new());
        locks.Setup(x => x.AcquireSemaphoreAsync("reports", 2, It.IsAny<CancellationToken>())).ReturnsAsync(_slot);
        schedule.Setup(x => x.PauseAsync(It.IsAny<CancellationToken>())).ReturnsAsync(_paused);
        client.Setup(x => x.Kv.CommitAsync(It.IsAny<EtcdTxn>(), null, It.IsAny<CancellationToken>()))
            .ReturnsAsync((EtcdTxn transaction, EtcdCallOptions _, CancellationToken _) => Commit(transaction));

        await RunAsync(client.Object, locks.Object, schedule.Object);
    }

    [Fact]
    public async Task FakeItEasy_stubs_the_interfaces()
    {
        (IEtcdLocks locks, IEtcdSchedule schedule, IEtcdClient client) = (A.Fake<IEtcdLocks>(), A.Fake<IEtcdSchedule>(), A.Fake<IEtcdClient>());
        A.CallTo(() => locks.AcquireSemaphoreAsync("reports", 2, A<CancellationToken>._)).Returns(_slot);
        A.CallTo(() => schedule.PauseAsync(A<CancellationToken>._)).Returns(_paused);
        A.CallTo(() => client.Kv.CommitAsync(A<EtcdTxn>._, null, A<CancellationToken>._)).ReturnsLazily(call => new(Commit(call.GetArgument<EtcdTxn>(0)!)));

        await RunAsync(client, locks, schedule);
    }

    [Fact]
    public async Task NSubstitute_stubs_the_interfaces()
    {
        (IEtcdLocks locks, IEtcdSchedule schedule) = (Substitute.For<IEtcdLocks>(), Substitute.For<IEtcdSchedule>());
        IEtcdClient client = Substitute.For<IEtcdClient>();
        locks.AcquireSemaphoreAsync("reports", 2, Arg.Any<CancellationToken>()).Returns(_slot);
        schedule.PauseAsync(Arg.Any<CancellationToken>()).Returns(_paused);
        client.Kv.CommitAsync(Arg.Any<EtcdTxn>(), null, Arg.Any<CancellationToken>()).Returns(call => Commit(call.Arg<EtcdTxn>()!));

        await RunAsync(client, locks, schedule);
    }

    // With Castle.Core 5.2, NSubstitute throws ArgumentNullException for an interface method that has a default implementation.
    [Theory]
    [InlineData("Moq")]
    [InlineData("NSubstitute")]
    [InlineData("FakeItEasy")]
    public void A_mock_records_every_method_of_every_public_interface(string library)
    {
        Type[] interfaces = [.. MockingTests.Exported.Where(static type => type.IsInterface)
            .Select(static type => type.IsGenericTypeDefinition ? type.MakeGenericType(typeof(string)) : type)];

        Assert.Superset(new HashSet<Type> { typeof(IEtcdKv), typeof(IEtcdSchedule) }, interfaces.ToHashSet());
        Assert.All(interfaces, type =>
        {
            (object mock, Func<IEnumerable<MethodInfo>> readCalls) = CreateMock(library, type);
            MethodInfo[] methods = type.GetMethods();
            foreach (MethodInfo method in methods)
                method.Invoke(mock, new object?[method.GetParameters().Length]);
            Assert.Equal(methods.Select(static method => method.Name), readCalls().Select(static method => method.Name));
        });
    }

    [Fact]
    public void A_container_can_dispose_of_all_that_is_registered_synchronously()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["ConnectionStrings:etcd"] = "http://127.0.0.1:1";
        builder.AddEtcdClient("etcd");
        builder.AddKeyedEtcdClient("etcd");
        builder.Services.AddEtcdDistributedLock().AddServiceDiscovery().AddEtcdServiceEndpointProvider().AddEtcdServiceRegistration("orders");
        builder.AddEtcdConfiguration("absent", static settings => settings.Optional = true);
        builder.Services.AddEtcdSchedule<Job>("job", "@daily").AddEtcdPartitions("parts", 2).AddPartitionService<Job>();
        builder.Services.AddEtcdLeaderElection("leader");
        using IHost host = builder.Build();

        object[] ours = [.. builder.Services.Where(static service => !service.ServiceType.IsGenericTypeDefinition)
            .SelectMany(service => host.Services.GetKeyedServices(service.ServiceType, service.ServiceKey)).OfType<object>()
            .Where(static instance => instance.GetType().Assembly.GetName().Name!.StartsWith("Etcd.", StringComparison.Ordinal))];

        Assert.Contains(ours, static instance => instance is EtcdLocks);
        Assert.DoesNotContain(ours, static instance => instance is IAsyncDisposable and not IDisposable);
    }

    [Fact]
    public async Task Only_the_first_health_check_waits_longer_than_a_probe()
    {
        List<double> timeouts = [];
        var client = new Mock<IEtcdClient>();
        client.Setup(x => x.Kv.GetRangeAsync(It.IsAny<EtcdRange>(), It.IsAny<EtcdRangeOptions>(), It.IsAny<CancellationToken>()))
            .Callback((EtcdRange _, EtcdRangeOptions options, CancellationToken _) => timeouts.Add(options.Timeout!.Value.TotalSeconds))
            .ThrowsAsync(EtcdModelFactory.TimeoutException());
        var check = new EtcdHealthCheck(client.Object);
        var context = new HealthCheckContext { Registration = new("etcd", check, null, null) };

        await check.CheckHealthAsync(context, Token);
        HealthCheckResult second = await check.CheckHealthAsync(context, Token);

        Assert.Equal(HealthStatus.Unhealthy, second.Status);
        Assert.Equal([0.75, 4, 0.75], timeouts);
    }

    private static (object Mock, Func<IEnumerable<MethodInfo>> ReadCalls) CreateMock(string library, Type type)
    {
        switch (library)
        {
            case "Moq":
                var mock = (Mock)Activator.CreateInstance(typeof(Mock<>).MakeGenericType(type))!;
                return (mock.Object, () => mock.Invocations.Select(static call => call.Method));
            case "NSubstitute":
                object substitute = Substitute.For([type], []);
                return (substitute, () => substitute.ReceivedCalls().Select(static call => call.GetMethodInfo()));
            default:
                object fake = FakeItEasy.Sdk.Create.Fake(type);
                return (fake, () => Fake.GetCalls(fake).Select(static call => call.Method));
        }
    }

    private EtcdTxnResult Commit(EtcdTxn transaction)
    {
        _committed.Add(transaction);
        return EtcdModelFactory.TxnResult(succeeded: true);
    }

    private async Task RunAsync(IEtcdClient client, IEtcdLocks locks, IEtcdSchedule schedule)
    {
        EtcdCompare fence = _slot.StillHeld;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddEtcdClient("etcd");
        builder.Services.AddSingleton(client).AddSingleton(locks).AddSingleton(schedule).AddSingleton<Reporter>();
        using IHost host = builder.Build();
        await host.StartAsync(Token);

        Assert.Same(_paused, await host.Services.GetRequiredService<Reporter>().RunAsync(Token));

        EtcdTxn transaction = Assert.Single(_committed);
        EtcdOp put = Assert.Single(transaction.ThenOperations);
        Assert.Equal([fence], transaction.Conditions);
        Assert.NotEqual(EtcdCompare.Exists(_slot.Key), transaction.Conditions[0]);
        Assert.Equal((EtcdOpKind.Put, "report", "done"), (put.Kind, put.Range.ToString(), put.Value.ToString()));
        Assert.Equal(new EtcdLeaseId(5), Assert.IsType<EtcdPutOptions>(put.Options).Lease);
        Assert.Equal("Delete draft", Assert.Single(transaction.ElseOperations).Transaction!.ThenOperations[0].ToString());
    }

    private sealed class Reporter(IEtcdClient etcd, IEtcdLocks locks, IEtcdSchedule schedule)
    {
        public async Task<EtcdScheduleChange> RunAsync(CancellationToken stopping)
        {
            await using EtcdLock slot = await locks.AcquireSemaphoreAsync("reports", 2, stopping);
            EtcdTxn write = new EtcdTxn().If(slot.StillHeld)
                .Then(EtcdOp.Put("report", "done", new() { Lease = new(5) }))
                .Else(EtcdOp.Txn(new EtcdTxn().Then(EtcdOp.Delete("draft"))));
            await etcd.Kv.CommitAsync(write, null, stopping);
            return await schedule.PauseAsync(stopping);
        }
    }

    private sealed class Job : IScheduledJob, IPartitionService
    {
        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => Task.CompletedTask;

        public Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
