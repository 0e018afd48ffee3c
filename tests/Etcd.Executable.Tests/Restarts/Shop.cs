using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.RegularExpressions;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Restarts;

/// <summary>One test's member, and the service Orders under its supervisor. Disposing it ends all processes, and logs their output.</summary>
internal sealed partial class Shop : IAsyncDisposable
{
    public const string Prefix = "config/Orders/";

    private readonly InProcessMember _member;
    private readonly ConcurrentQueue<ServiceInstance> _instances = new();
    private readonly List<CapturedProcess> _commands = [];
    private readonly Dictionary<string, string> _initial;
    private readonly string[] _arguments;
    private string _initialExport = "";
    private int _started;

    // The instances that served when the latest command began.
    private ServiceInstance[] _predecessors = [];

    private Shop(InProcessMember member, Dictionary<string, string> initial, string[] arguments) =>
        (_member, _initial, _arguments, Proxy) = (member, initial, arguments, FaultProxy.Start(member.Url));

    public TempFolder Folder { get; } = new();

    public RollProgram Program { get; } = new();

    /// <summary>Between the rollout's command and the member.</summary>
    public FaultProxy Proxy { get; }

    public Supervisor Supervisor { get; private set; } = null!;

    /// <summary>The instances from before any rollout.</summary>
    public ServiceInstance[] Original { get; private set; } = [];

    public Behavior OriginalBehavior { get; private set; } = null!;

    public IEnumerable<ServiceInstance> Instances => _instances;

    /// <summary>The service's mode for the next start only.</summary>
    public string? NextMode { get; set; }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <param name="replicas">How many instances serve.</param>
    /// <param name="connectionString">For a database, if the service is to have one.</param>
    /// <param name="arguments">More arguments for each instance.</param>
    public static async Task<Shop> StartAsync(int replicas, string? connectionString = null, params string[] arguments)
    {
        Dictionary<string, string> initial = new() { ["Payments:Url"] = "https://pay1.test", ["Jwt:Keys"] = ServiceInstance.FirstKey };
        if (connectionString is not null)
            initial["ConnectionStrings:Db"] = connectionString;
        var shop = new Shop(await InProcessMember.StartAsync(), initial, arguments);
        try
        {
            await shop.DeployAsync(replicas);
            return shop;
        }
        catch
        {
            await shop.DisposeAsync();
            throw;
        }
    }

    /// <summary>The first settings, with one change.</summary>
    public string SettingsWith(string key, string value) => JsonSerializer.Serialize(new Dictionary<string, string>(_initial) { [key] = value });

    /// <summary>Starts <c>config import --restart-with</c> for one change.</summary>
    public CapturedProcess RollOut(string key, string value, params string[] flags) =>
        Import(Folder.Write("import.json", SettingsWith(key, value)), flags);

    /// <summary>Its standard input stays open. Of two equal flags, the later one counts.</summary>
    public CapturedProcess Import(string file, params string[] flags)
    {
        _predecessors = Supervisor.Serving;

        // On a busy machine, latency would decide by chance.
        CapturedProcess command = CtlProgram.Own.StartReading(
            ["--endpoints", Proxy.Url, "config", "import", Prefix, file, "--restart-with", Program.CommandLine, "--bake=2s", "--expect=latency", .. flags]);
        _commands.Add(command);
        return command;
    }

    public Task<CommandResult> EtcdctlAsync(params string[] arguments) => CtlProgram.Own.RunAsync(["--endpoints", _member.Url, .. arguments], "", Cancel);

    public Task<CommandResult> StatusAsync() => EtcdctlAsync("config", "status", Prefix);

    /// <summary>The stored keys and values.</summary>
    public async Task<string> ExportAsync() => (await EtcdctlAsync("get", "--prefix", Prefix)).Output;

    public async Task AssertNothingStoredAsync() => Assert.Equal(_initialExport, await ExportAsync());

    public Task UntilIdleAsync() => UntilAsync(() => Supervisor.IsIdle);

    public Task UntilProgramRanAsync(CapturedProcess command, int times = 1) =>
        command.WaitUntilAsync($"run {times} of the program", () => new(Program.Runs >= times), Cancel);

    /// <summary>The text of its last known good file; empty if it has none.</summary>
    public string LastKnownGoodOf(ServiceInstance instance) =>
        LastKnownGoodFileOf(instance.Name) is var file && File.Exists(file) ? File.ReadAllText(file) : "";

    public ServiceInstance StartInstance(string? mode = null)
    {
        string name = $"orders-{Interlocked.Increment(ref _started)}";
        var instance = new ServiceInstance(name,
        [
            $"--ConnectionStrings:etcd={_member.Url}", $"--Mode={mode}", $"--contentRoot={Folder.Path}", "--hostBuilder:reloadConfigOnChange=false",
            $"--Aspire:Etcd:Configuration:LoadTimeout={Patience}", $"--Aspire:Etcd:Configuration:LastKnownGoodFile={LastKnownGoodFileOf(name)}",
            .. _arguments,
        ]);
        _instances.Enqueue(instance);
        return instance;
    }

    public async Task<Behavior> ObserveFreshInstanceAsync()
    {
        ServiceInstance fresh = StartInstance();
        await fresh.Process.WaitUntilAsync("readiness", async () => await fresh.IsReadyAsync(), Cancel);
        Behavior behavior = await fresh.ObserveAsync();
        await fresh.StopAsync();
        return behavior;
    }

    /// <summary>Once the supervisor is idle, all instances behave as expected. No call to an original one has ever failed.</summary>
    public async Task AssertServesAsync(Behavior expected)
    {
        await UntilIdleAsync();
        Assert.Equal(Original.Length, Supervisor.Serving.Length);
        foreach (ServiceInstance instance in Supervisor.Serving)
            Assert.Equal(expected, await instance.ObserveAsync());
        AssertOriginalsNeverFailed();
    }

    public void AssertOriginalsNeverFailed() => Assert.All(Original, instance => Assert.Equal([OriginalBehavior.Orders], instance.Responses.Distinct()));

    /// <summary>The command fails for the reason, and leaves neither a stored value nor an instance that runs the candidate.</summary>
    public async Task<CommandResult> AssertAbortsAsync(CapturedProcess command, string reason)
    {
        CommandResult result = await command.WaitForExitAsync(2 * Patience, Cancel);
        Assert.True(result.ExitCode == 1 && Regex.IsMatch(result.Stderr, $"no setting has changed: .*{reason}"), $"Expected '{reason}', got {result}");
        Assert.Contains(reason.Contains("stopped reporting", StringComparison.Ordinal) ? "No other instance runs" : "No instance runs", result.Stdout);
        Assert.All(Supervisor.Serving.SelectMany(static instance => instance.Responses), response => Assert.Equal(OriginalBehavior.Orders, response));
        await AssertNothingStoredAsync();
        await AssertServesAsync(OriginalBehavior);
        return result;
    }

    /// <summary>The command succeeds, and has waited for all instances to be replaced by some that equal a fresh one.</summary>
    public async Task AssertCommitsAsync(CapturedProcess command, string key, Behavior expected)
    {
        CommandResult result = await command.WaitForExitAsync(2 * Patience, Cancel);
        Assert.True(result.ExitCode == 0, $"{result}");
        Assert.Empty(Supervisor.Serving.Intersect(_predecessors));
        Assert.All(_predecessors, instance => Assert.All(instance.Responses, response => Assert.Equal(OriginalBehavior.Orders, response)));
        await AssertInEffectAsync(key, expected);
    }

    public async Task AssertInEffectAsync(string key, Behavior expected)
    {
        await AssertServesAsync(expected);
        Assert.All(Supervisor.Serving, instance => Assert.Equal([expected.Orders], instance.Responses.Distinct()));
        Assert.Equal(expected, await ObserveFreshInstanceAsync());

        string applied = $"\n{Original.Length} of {Original.Length} instances applied\n";
        CommandResult? status = null;
        await UntilAsync(async () => (status = await StatusAsync()).Stdout.EndsWith(applied, StringComparison.Ordinal), applied, () => $"{status}");
        TestContext.Current.TestOutputHelper!.WriteLine($"config status: {status}");
        Assert.Equal(0, status!.ExitCode);
        Assert.Matches($"(?m)^{Prefix}{key.Replace(':', '/')}: in effect", status.Stdout);
    }

    public async ValueTask DisposeAsync()
    {
        Program.Release();
        try
        {
            if (Supervisor is not null)
                await Supervisor.DisposeAsync();
        }
        finally
        {
            foreach (string output in _commands.Select(static command => string.Join('\n', command.Lines)).Concat(_instances.Select(static i => $"{i}")))
                TestContext.Current.TestOutputHelper!.WriteLine($"--- {output}");
            foreach (IAsyncDisposable part in (IAsyncDisposable[])[.. _commands, .. _instances, Proxy, _member])
                await part.DisposeAsync();
            Program.Dispose();
            Folder.Dispose();
        }
    }

    private string LastKnownGoodFileOf(string instance) => Folder.File($"{instance}.json");

    private async Task DeployAsync(int replicas)
    {
        CommandResult seeded = await EtcdctlAsync("config", "import", Prefix, Folder.Write("import.json", JsonSerializer.Serialize(_initial)));
        Assert.True(seeded.ExitCode == 0, $"{seeded}");
        _initialExport = await ExportAsync();
        Supervisor = new(replicas, Program, () =>
        {
            (string? mode, NextMode) = (NextMode, null);
            return StartInstance(mode);
        });
        await UntilIdleAsync();
        Original = Supervisor.Serving;
        OriginalBehavior = await Original[0].ObserveAsync();
        Assert.StartsWith("200 pay1.test", OriginalBehavior.Orders);

        // A rollout compares the new instances with the calls that the old ones have served.
        await UntilAsync(() => Original.All(static instance => instance.Responses.Count >= 40));
        await UntilAsync(async () => (await StatusAsync()).Stdout.Contains($"{replicas} of {replicas} instances applied", StringComparison.Ordinal));
    }
}
