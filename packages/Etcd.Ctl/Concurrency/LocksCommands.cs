using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Concurrency;

/// <summary>The <c>locks</c> commands, which etcd's etcdctl does not have.</summary>
internal static class LocksCommands
{
    public static ParentCommand Create() => new(
        "locks <subcommand>", "Shows who holds locks and leads elections, and evicts holders",
        CommandGroups.Concurrency, new ListCommand(), new EvictCommand())
    {
        RejectsUnknownCommands = true,
    };

    private sealed class ListCommand() : ClientCommand("list [prefix]", "Lists locks and elections with their holders and waiters")
    {
        // Each takes several requests.
        private const int SearchesMax = 500;

        public override string Details => """
            Lists the locks and elections of all clients, also those of Go's. It reads all key names below the prefix, so give one in a large store.
            A user who may not read all keys must give a prefix that it may read, such as locks/.

            Callers in one process share a key while they wait for a lock, so they are listed once.
            """;

        public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments;

        public override async Task RunAsync(Invocation call, CancellationToken cancellation)
        {
            if (call.Arguments.Count > 1)
                throw Refusals.BadArguments($"expected: locks {Usage}");

            await using var server = ServerConnection.Open(call);
            var inspector = new EtcdLockInspector(server.Client);
            EtcdKey prefix = RawText.Encode(call.Arguments.Count == 0 ? "" : call.Arguments[0]);
            IReadOnlyList<EtcdLockInfo> locks = await inspector.ListAsync(EtcdRange.Prefix(prefix), cancellation);
            var times = new Dictionary<EtcdLockEntry, EtcdHoldTime?>();
            int searches = 0;
            foreach ((EtcdLockInfo info, EtcdLockEntry entry) in locks.SelectMany(info => info.Entries.Select(entry => (info, entry))))
            {
                if (entry.State != EtcdLockState.Holding)
                    continue;
                times[entry] = ++searches <= SearchesMax ? await inspector.FindHoldTimeAsync(info, entry, cancellation)
                    : entry.RequestedAt is { } requested ? new EtcdHoldTime(requested, EtcdHoldTimeBound.AtMost) : null;
            }

            server.Print(LocksOutput.Of(locks, times, prefix, DateTimeOffset.UtcNow));
            foreach ((EtcdLockInfo info, string clash) in await ElectionClashes.FindAsync(server.Client, locks, cancellation))
                call.Terminal.Error.WriteLine($"Warning: {KeyText.Of(info.Name)}: {KeyText.Of(clash)}");
        }
    }

    private sealed class EvictCommand() : ClientCommand("evict <name or key>", "Takes a lock or a leadership away from its holder")
    {
        public override string Details => """
            Deletes the holder's key, so that the next waiter gets the lock at once. The evicted process is told within a second, and may still be
            working until it stops; its fenced writes fail immediately.

            With a name, evicts whoever holds the lock now. With a key from "locks list", evicts only that holder or waiter.
            """;

        public override IEnumerable<string> KeysOf(Invocation call) => call.Arguments;

        public override async Task RunAsync(Invocation call, CancellationToken cancellation)
        {
            if (call.Arguments is not [{ Length: > 0 } typed])
                throw Refusals.BadArguments($"expected: locks {Usage}");
            call.RequireFormat("simple", "json");
            await using var server = ServerConnection.Open(call);
            var inspector = new EtcdLockInspector(server.Client);
            (EtcdKey name, EtcdLockEntry entry) = await FindAsync(inspector, RawText.Encode(typed), cancellation);
            if (!await inspector.EvictAsync(entry, cancellation))
            {
                throw new CommandFailedException(
                    ExitCodes.Error, $"nobody was evicted: {LocksOutput.OwnerOf(entry)} had already released {KeyText.Of(name)}");
            }
            server.Print(new CommandOutput
            {
                Simple = output => output.WriteLine($"Evicted {LocksOutput.OwnerOf(entry)} from {KeyText.Of(name)}"),
                Json = json => json.Object(null, () => json.Text("evicted", entry.Key.ToString())),
            });
        }

        private static async Task<(EtcdKey Name, EtcdLockEntry Entry)> FindAsync(
            EtcdLockInspector inspector, EtcdKey typed, CancellationToken cancellation)
        {
            if (await inspector.ListAsync(EtcdRange.Single(typed), cancellation) is [{ } owned])
                return (owned.Name, owned.Entries.First(entry => entry.Key == typed));

            IReadOnlyList<EtcdLockInfo> below = await inspector.ListAsync(EtcdRange.Prefix(typed.Append("/")), cancellation);
            EtcdLockEntry[] entries = [.. below.Where(info => info.Name == typed).SelectMany(info => info.Entries)];
            EtcdLockEntry[] holders = [.. entries.Where(entry => entry.State is EtcdLockState.Holding or EtcdLockState.Unknown)];
            return holders switch
            {
                [] when entries.FirstOrDefault(entry => entry.State == EtcdLockState.Blocking) is { } other => throw new CommandFailedException(
                    ExitCodes.Error, $"{KeyText.Of(typed)} is blocked by the key {KeyText.Of(other.Key)}, which may be other data; "
                        + "look at it with \"get\", and delete it with \"del\""),
                [var only] => (typed, only),
                [] => throw new CommandFailedException(ExitCodes.Error, $"nobody holds {KeyText.Of(typed)}; \"locks list\" shows the full names"),
                _ => throw new CommandFailedException(
                    ExitCodes.Error, $"{KeyText.Of(typed)} has several holders; give the key of one, from \"locks list\""),
            };
        }
    }
}
