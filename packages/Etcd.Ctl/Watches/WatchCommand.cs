using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Watches;

/// <summary>
/// <c>watch KEY [RANGE_END] [-- PROGRAM]</c>: shows each change of keys, or runs a program for it. With -i, it reads what to watch from stdin.
/// </summary>
internal sealed class WatchCommand : ClientCommand
{
    private readonly Flag<bool> _interactive = Flag.Switch("interactive", "read 'watch <key>' and 'progress' commands from stdin", 'i');
    private readonly Flag<bool> _prefix = Flag.Switch("prefix", "watch all keys that begin with <key>");
    private readonly Flag<long> _revision = Flag.Number("rev", "revision to start from (0 for new events only)");
    private readonly Flag<bool> _prevKv = Flag.Switch("prev-kv", "also show the previous key-value pair");
    private readonly Flag<bool> _progress = Flag.Switch("progress-notify", "request periodic progress notifications");

    public WatchCommand()
        : base("watch [options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]", "Watches keys for changes", CommandGroups.Keys)
    {
        Add(_interactive, _prefix, _revision, _prevKv, _progress);
    }

    public override string Details => """
        Watches keys for changes until interrupted.

        A program given after '--' runs for each event. It receives the event in ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE,
        ETCD_WATCH_KEY and ETCD_WATCH_VALUE, in double quotes:

          etcdctl watch --prefix config/ -- ./reload.sh

        The key and the end of the range may also come from the variables ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END.
        """;

    public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments.Take(call.ArgumentsBeforeSeparator);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        var keys = EnvironmentWatchKeys.Of(call.Terminal);
        if (call.Get(_interactive))
        {
            await using var interactive = ServerConnection.OpenForWatches(call);
            await new InteractiveWatch(interactive, call.Terminal, keys).RunAsync(cancellation);
            return;
        }

        WatchSpec order = SpecOf(call, keys);
        await using var server = ServerConnection.OpenForWatches(call);
        await order.ShowAsync(server, order.Start(server), call.Terminal, cancellation);
        throw new CommandFailedException(ExitCodes.Interrupted, "watch is canceled by the server");
    }

    /// <summary>Reads what is to be watched, and what is to run.</summary>
    /// <exception cref="CommandFailedException">The arguments contradict each other.</exception>
    public WatchSpec SpecOf(Invocation call, EnvironmentWatchKeys keys)
    {
        string[] arguments = [.. call.Arguments.Take(call.ArgumentsBeforeSeparator)];
        string[] program = [.. call.Arguments.Skip(call.ArgumentsBeforeSeparator)];
        if (call.HasSeparator && program.Length == 0)
            throw Refusals.BadArguments("bad number of arguments (found separator --, but no commands)");

        if (keys.Key.Length > 0 && arguments.Length > 0)
            throw Refusals.BadArguments("bad number of arguments (found conflicting environment key)");

        arguments = keys.Key.Length == 0 ? arguments : keys.End.Length == 0 ? [keys.Key] : [keys.Key, keys.End];
        if (arguments.Length is 0 or > 2)
            throw Refusals.BadArguments("bad number of arguments");

        if (arguments.Length == 2 && call.Get(_prefix))
            throw Refusals.BadArguments("`range_end` and `--prefix` are mutually exclusive");

        Keys.KeyRange range = arguments.Length == 2 ? Keys.KeyRange.Between(arguments[0], arguments[1])
            : call.Get(_prefix) ? Keys.KeyRange.Prefix(arguments[0])
            : Keys.KeyRange.One(arguments[0]);
        return new WatchSpec(range, call.Get(_revision), call.Get(_prevKv), call.Get(_progress), program);
    }
}
