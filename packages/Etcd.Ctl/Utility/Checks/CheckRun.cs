using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Utility.Checks;

/// <summary>The parts that the checks share: flags, connections and cleanup.</summary>
internal sealed class CheckRun : IAsyncDisposable
{
    // A member that is under load may take its time.
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    private readonly ByteOutput _output;

    private CheckRun(Invocation call, CheckLoad load, string prefix, CancellationToken cancellation)
    {
        _output = call.Terminal.Output;
        Load = load;
        Prefix = prefix;
        Settings = ConnectionSettings.Of(call, cancellation);
        Settings.Options.Timeout = CallTimeout;
        var log = DebugLog.Of(call);
        Clients = [.. Enumerable.Range(0, load.Clients).Select(_ => new EtcdClient(Settings.Options, log))];
    }

    public CheckLoad Load { get; }

    /// <summary>The prefix of all keys of the check.</summary>
    public EtcdKey Prefix { get; }

    public ConnectionSettings Settings { get; }

    /// <summary>The connections; the first also prepares and cleans up.</summary>
    public IReadOnlyList<EtcdClient> Clients { get; }

    /// <summary>Connects, and makes sure that the prefix has no keys.</summary>
    /// <param name="call">The command.</param>
    /// <param name="flags">Its flags.</param>
    /// <param name="quote">The quote around the command in the error message, which differs between etcd's two checks.</param>
    /// <param name="cancellation">Cancels the start.</param>
    /// <exception cref="CommandFailedException">There is no such load, or the prefix has keys.</exception>
    public static async Task<CheckRun> StartAsync(Invocation call, Flags flags, string quote, CancellationToken cancellation)
    {
        (string name, string prefix) = (call.Get(flags.Load), call.Get(flags.Prefix));
        CheckLoad load = CheckLoad.Find(name) ?? throw new CommandFailedException(ExitCodes.BadFeature, $"unknown load option {name}");
        var run = new CheckRun(call, load, prefix, cancellation);
        try
        {
            if (await run.Clients[0].Kv.CountAsync(EtcdRange.Prefix(run.Prefix), null, cancellation) == 0)
                return run;

            throw new CommandFailedException(
                ExitCodes.InvalidInput, $"prefix {GoText.Quote(prefix)} has keys. Delete with {quote}etcdctl del --prefix {prefix}{quote} first");
        }
        catch
        {
            await run.DisposeAsync();
            throw;
        }
    }

    /// <summary>Deletes the keys.</summary>
    /// <returns>The revision without them.</returns>
    public async Task<long> CleanUpAsync() => (await Clients[0].Kv.DeleteAsync(EtcdRange.Prefix(Prefix))).Revision;

    /// <summary>Does what --auto-compact and --auto-defrag ask for.</summary>
    public async Task CompactAndDefragAsync(Invocation call, Flags flags, long revision)
    {
        if (call.Get(flags.Compact))
        {
            Print($"Compacting with revision {revision}");
            await Clients[0].Kv.CompactAsync(revision, new EtcdCompactOptions { Physical = true });
            Print($"Compacted with revision {revision}");
        }

        foreach (string endpoint in call.Get(flags.Defragment) ? Settings.Endpoints : [])
        {
            Print($"Defragmenting {GoText.Quote(endpoint)}");
            await Clients[0].Maintenance.DefragmentAsync(Settings.AddressOf(endpoint));
            Print($"Defragmented {GoText.Quote(endpoint)}");
        }
    }

    /// <summary>Writes a line at once.</summary>
    public void Print(string line)
    {
        _output.WriteLine(line);
        _output.Flush();
    }

    /// <summary>Prints the write errors.</summary>
    /// <returns>Whether there were any.</returns>
    public bool PrintErrors(WriteStatistics statistics)
    {
        if (statistics.Errors.Count == 0)
            return false;

        Print("FAIL: too many errors");
        foreach ((string error, int count) in statistics.Errors)
            Print($"FAIL: ERROR({error}) -> {count}");
        return true;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (EtcdClient client in Clients)
            await client.DisposeAsync();
    }

    /// <summary>The flags of both checks.</summary>
    internal sealed class Flags
    {
        public Flags(ConsoleCommand command, string prefix)
        {
            Prefix = Flag.Text("prefix", "prefix for the test keys", prefix);
            command.Add(Load, Prefix, Compact, Defragment);
        }

        public Flag<string> Load { get; } =
            Flag.Text("load", "workload size: s(mall), m(edium), l(arge) or xl(arge)", "s", null, "small", "medium", "large", "xLarge");

        public Flag<string> Prefix { get; }

        public Flag<bool> Compact { get; } = Flag.Switch("auto-compact", "compact the store afterwards");

        public Flag<bool> Defragment { get; } = Flag.Switch("auto-defrag", "defragment the members afterwards");
    }
}
