using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Etcd.Client.Tests.Errors;

/// <summary>
/// Goal: no exception of gRPC or of sockets leaves the client. Method: each public method that does something asynchronously is found by
/// reflection and called while its connection fails in one way or another; a method that is new is called too, or the test says what it lacks.
/// </summary>
public abstract class FailureTests : ClientSuite
{
    private const int PreparationsMax = 15;

    // Valid JSON: some calls get through between two resets, so a JSON read may find what a plain put has written.
    private const string Value = "\"v\"";

    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(3);

    // What ends or closes must not fail at all; a transaction's reads are called inside of it.
    private static readonly string[] NotCalled = ["DisposeAsync", "EtcdStm.GetAsync", "EtcdStm.GetRevisionAsync", "EtcdStm.LoadAsync"];

    private readonly ConcurrentDictionary<string, string> _leaks = [];
    private readonly ConcurrentBag<string> _failed = [];
    private InProcessMember? _member;

    protected override string Url => _member?.Url ?? throw new InvalidOperationException("The test has not started its member.");

    private protected async Task CheckAsync(string trouble)
    {
        // One of its own: what gets through raises an alarm, turns authentication on or removes a member.
        _member = Keep(await InProcessMember.StartAsync());
        FaultProxy proxy = NewProxy();
        EtcdClient client = NewClient(proxy.Url, options =>
        {
            options.Timeout = Longest / 2;
            options.Retry.MaxRetries = 2;
            options.Retry.MaxDelay = TimeSpan.FromMilliseconds(25);
        });
        Dictionary<Type, object> instances = await PrepareAsync(client);
        await BreakAsync(proxy, trouble);

        MethodInfo[] methods = [.. Methods()];
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var calling = Task.WhenAll(methods.Select(method => CallAsync(method, instances, proxy.Url, ending.Token)));
        // For so long each of them can show what it throws, also when half of them have failed already.
        await Task.WhenAny(calling, Task.Delay(Longest, Token));
        // Watches and what waits for a key wait on instead. How soon the others fail depends on how busy the machine is.
        await UntilAsync(() => calling.IsCompleted || _failed.Count > methods.Length / 2);
        await ending.CancelAsync();
        await calling;

        Assert.Empty(_leaks);
        Assert.True(methods.Length > 70, $"{methods.Length} methods");
        Assert.True(_failed.Count > methods.Length / 2, $"of {methods.Length} methods failed: {string.Join(", ", _failed)}");
    }

    // The timeout that makes calls fail soon may be too short for a machine that is busy.
    private async Task<Dictionary<Type, object>> PrepareAsync(EtcdClient client)
    {
        for (int tries = 1; ; tries++)
        {
            EtcdSession? session = null;
            try
            {
                session = Keep(await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(60), Token));
                return await PrepareOnceAsync(client, session, $"{Prefix}{Guid.NewGuid():n}/");
            }
            catch (EtcdException) when (tries < PreparationsMax && session is not null)
            {
                // What was made must not be a load for the next try.
                await session.DisposeAsync();
            }
            catch (EtcdException) when (tries < PreparationsMax)
            {
                Token.ThrowIfCancellationRequested();
            }
        }
    }

    private async Task<Dictionary<Type, object>> PrepareOnceAsync(EtcdClient client, EtcdSession session, string below)
    {
        // All of it is made before anything fails.
        object[] all =
        [
            client, client.Kv, client.Watch, client.Leases, client.Cluster, client.Maintenance, client.Auth,
            new EtcdMutex(session, below + "mutex"), new EtcdReadWriteLock(session, below + "rw"), new EtcdSemaphore(session, below + "semaphore", 2),
            Keep(new EtcdLocks(client)), new EtcdLockInspector(client), new EtcdLockInfo(below + "mutex", EtcdLockKind.Mutex, null, []),
            new EtcdLockEntry(below + "mutex/7", new EtcdLeaseId(7), 7, EtcdLockState.Holding, false, "", null),
            new EtcdElection(session, below + "election"), Keep(await new EtcdElection(session, below + "led").CampaignAsync("me", Token)),
            new EtcdBarrier(client, below + "barrier"), await EnteredAsync(session, below),
            new EtcdQueue(client, below + "queue"), new EtcdPriorityQueue(client, below + "priorities"),
            new EtcdEndpointManager(client, below + "service"), new EtcdMirror(client, client, new EtcdMirrorOptions { Prefix = below + "mirrored" }),
            Keep(await EtcdCache.StartAsync(client, EtcdRange.Prefix(below), Token)), Keep(await client.Maintenance.SnapshotAsync(cancellationToken: Token)),
            Keep(await PreparedAsync(client)),
        ];
        var instances = new Dictionary<Type, object>();
        foreach (object one in all)
        {
            instances[one.GetType()] = one;
            foreach (Type type in one.GetType().GetInterfaces().Where(type => type.Assembly == typeof(EtcdClient).Assembly))
                instances.TryAdd(type, one);
        }

        return instances;
    }

    private static async Task<EtcdDoubleBarrier> EnteredAsync(EtcdSession session, string below)
    {
        var barrier = new EtcdDoubleBarrier(session, below + "double", 1);
        await barrier.EnterAsync(Token);
        return barrier;
    }

    private static async Task<EtcdPreparedRestore> PreparedAsync(EtcdClient client)
    {
        await using EtcdSnapshotStream snapshot = await client.Maintenance.SnapshotAsync(cancellationToken: Token);
        return await client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
    }

    private async Task BreakAsync(FaultProxy proxy, string trouble)
    {
        switch (trouble)
        {
            case "nobody listens":
                await proxy.RefuseAsync();
                break;
            case "reset at once":
                proxy.ResetAfterBytes = _ => 1;
                break;
            case "reset in the middle":
                proxy.ResetAfterBytes = number => 100 + (number * 10);
                break;
            case "silence":
                proxy.Hold(ProxyDirection.ToClient);
                return;
            case "no HTTP/2":
                proxy.Redirect(await StartAsync(HttpProtocols.Http1, context => context.Response.WriteAsync("hello")));
                break;
            case "HTTP 503":
                proxy.Redirect(await StartAsync(HttpProtocols.Http2, context =>
                {
                    context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
                    return context.Response.WriteAsync("<html>not now</html>");
                }));
                break;
            default:
                int code = (int)Enum.Parse<StatusCode>(trouble);
                proxy.Redirect(await StartAsync(HttpProtocols.Http2, context =>
                {
                    context.Response.ContentType = "application/grpc";
                    context.Response.Headers["grpc-status"] = $"{code}";
                    context.Response.Headers["grpc-message"] = "odd";
                    return Task.CompletedTask;
                }));
                break;
        }

        proxy.Reset();
    }

    private async Task<string> StartAsync(HttpProtocols protocols, RequestDelegate answer) =>
        Keep(await ScriptedServer.StartAsync(protocols, answer, Token)).Url;

    // The base classes for mocks have no code.
    private static IEnumerable<MethodInfo> Methods() =>
        from type in typeof(EtcdClient).Assembly.GetExportedTypes()
        where !(type.IsClass && type.IsAbstract && type.Name.EndsWith("Base", StringComparison.Ordinal))
        where !typeof(Delegate).IsAssignableFrom(type)
        from method in type.GetMethods(BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly)
        where IsAsynchronous(method.ReturnType) && !NotCalled.Contains(method.Name) && !NotCalled.Contains($"{type.Name}.{method.Name}")
        select method;

    private static bool IsAsynchronous(Type type) => type == typeof(Task) || type == typeof(ValueTask)
        || (type.IsGenericType && (type.GetGenericTypeDefinition() == typeof(Task<>) || type.GetGenericTypeDefinition() == typeof(ValueTask<>)
            || type.GetGenericTypeDefinition() == typeof(IAsyncEnumerable<>)));

    private async Task CallAsync(MethodInfo method, Dictionary<Type, object> instances, string endpoint, CancellationToken ending)
    {
        string name = $"{method.DeclaringType!.Name}.{method.Name}";
        try
        {
            MethodInfo closed = method.IsGenericMethod ? method.MakeGenericMethod([.. method.GetGenericArguments().Select(_ => typeof(string))]) : method;
            object?[] arguments = [.. closed.GetParameters().Select(parameter => ArgumentFor(name, parameter, instances, endpoint, ending))];
            object? target = closed.IsStatic ? null : instances[method.DeclaringType];
            await EndAsync(closed.Invoke(target, arguments)!, ending);
        }
        catch (Exception e)
        {
            Judge(name, e is TargetInvocationException { InnerException: { } inner } ? inner : e);
        }
    }

    private void Judge(string name, Exception failure)
    {
        if (failure is EtcdException)
        {
            _failed.Add(name);
        }
        else if (failure is not OperationCanceledException && !(failure is InvalidOperationException && name == "EtcdDoubleBarrier.EnterAsync"))
        {
            _leaks[name] = failure.ToString();
        }
    }

    private static async Task EndAsync(object returned, CancellationToken cancellation)
    {
        switch (returned)
        {
            case Task task:
                await task;
                break;
            case ValueTask task:
                await task;
                break;
            default:
                if (returned.GetType().IsValueType)
                {
                    await (Task)returned.GetType().GetMethod("AsTask")!.Invoke(returned, null)!;
                }
                else
                {
                    await (Task)typeof(FailureTests).GetMethod(nameof(FirstAsync), BindingFlags.NonPublic | BindingFlags.Static)!
                        .MakeGenericMethod(ElementOf(returned.GetType())).Invoke(null, [returned, cancellation])!;
                }

                break;
        }
    }

    private static Type ElementOf(Type type) => type.GetInterfaces()
        .Single(each => each.IsGenericType && each.GetGenericTypeDefinition() == typeof(IAsyncEnumerable<>)).GetGenericArguments()[0];

    private static async Task FirstAsync<T>(IAsyncEnumerable<T> all, CancellationToken cancellation)
    {
        await using IAsyncEnumerator<T> each = all.GetAsyncEnumerator(cancellation);
        // A cache has something to show at first.
        while (await each.MoveNextAsync())
        {
        }
    }

    private object? ArgumentFor(string method, ParameterInfo parameter, Dictionary<Type, object> instances, string endpoint, CancellationToken cancellation)
    {
        Type type = parameter.ParameterType;
        if (type == typeof(CancellationToken))
            return cancellation;

        if (instances.TryGetValue(type, out object? instance))
            return instance;

        object?[] known =
        [
            (EtcdKey)(Prefix + "k"), (EtcdValue)Value, EtcdRange.Prefix(Prefix), new EtcdLeaseId(7), new EtcdTxn().Then(EtcdOp.Put(Prefix + "k", Value)),
            new EtcdAlarm(7, EtcdAlarmType.NoSpace), new EtcdServiceEndpoint("a:1"), TimeSpan.FromSeconds(5), 1L, 7UL, (ushort)3, 5, true,
            EtcdPointInTime.Ago(TimeSpan.FromSeconds(5)),
            parameter.Name == "endpoint" ? endpoint : "name", new Memory<byte>(new byte[100]), new byte[100], new MemoryStream(new byte[100]),
            JsonSerializerOptions.Default.GetTypeInfo<string>(),
            (Func<EtcdStm, ValueTask<string>>)(async stm => (await stm.GetAsync("k")).ToString()!),
            (Func<EtcdStm, ValueTask>)(async stm => await stm.GetAsync("k")),
            (Func<EtcdStm, ValueTask<bool>>)(async stm => await stm.GetRevisionAsync("k") == 0),
            new[] { "http://127.0.0.1:1" }, new Dictionary<EtcdKey, EtcdServiceEndpoint?> { ["a"] = null },
            (IEtcdSerializer<string>)EtcdSerializer.Json(JsonSerializerOptions.Default.GetTypeInfo<string>()),
        ];
        if (known.FirstOrDefault(each => type.IsInstanceOfType(each)) is { } found)
            return found;

        if (parameter.HasDefaultValue)
            return type.IsValueType && parameter.DefaultValue is null ? Activator.CreateInstance(type) : parameter.DefaultValue;

        if (type.IsEnum)
            return Enum.GetValues(type).GetValue(0);

        Type? plain = Nullable.GetUnderlyingType(type);
        return plain is null && type.IsValueType
            ? throw new InvalidOperationException($"The test has no argument for {parameter.Name} of {method}.")
            : type.IsClass && type.Name.EndsWith("Options", StringComparison.Ordinal)
                ? null
                : throw new InvalidOperationException($"The test has no argument for {parameter.Name} of {method}.");
    }
}

/// <summary>The connection fails, or is none of HTTP/2.</summary>
public sealed class ConnectionFailureTests : FailureTests
{
    [Theory]
    [InlineData("nobody listens")]
    [InlineData("reset at once")]
    [InlineData("reset in the middle")]
    [InlineData("silence")]
    [InlineData("no HTTP/2")]
    [InlineData("HTTP 503")]
    [Trait("Category", "CI")]
    public Task Every_failure_surfaces_as_an_SDK_exception(string trouble) => CheckAsync(trouble);
}

/// <summary>Each call is answered with an error.</summary>
public sealed class ErrorResponseFailureTests : FailureTests
{
    [Theory]
    [InlineData(StatusCode.Cancelled)]
    [InlineData(StatusCode.Unknown)]
    [InlineData(StatusCode.DeadlineExceeded)]
    [InlineData(StatusCode.Unimplemented)]
    [InlineData(StatusCode.Internal)]
    [InlineData(StatusCode.Unavailable)]
    [InlineData(StatusCode.Unauthenticated)]
    public Task Every_failure_surfaces_as_an_SDK_exception(StatusCode code) => CheckAsync(code.ToString());
}
