using Etcd.Client;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Concurrency;

/// <summary>Prints locks with their holders and waiters.</summary>
internal static class LocksOutput
{
    public static CommandOutput Of(
        IReadOnlyList<EtcdLockInfo> locks, Dictionary<EtcdLockEntry, EtcdHoldTime?> times, EtcdKey prefix, DateTimeOffset now) => new()
        {
            Simple = output =>
            {
                if (locks.Count == 0)
                    output.WriteLine(prefix.IsEmpty ? "No lock is held, and no election has a leader." : NoneBelow(prefix));
                foreach (EtcdLockInfo info in locks)
                {
                    output.WriteLine($"{KeyText.Of(info.Name)} ({KindOf(info)}{(info.Places is { } places ? $" of {places}" : "")})");
                    foreach (EtcdLockEntry entry in info.Entries)
                    {
                        string time = TimeOf(entry, times.GetValueOrDefault(entry), now) is { Length: > 0 } text ? " for " + text : "";
                        output.WriteLine($"  {StateOf(info, entry)}{time}: {OwnerOf(entry)}; "
                            + $"fence {GoText.Number(entry.FencingRevision)}, key {KeyText.Of(entry.Key)}");
                    }
                }
            },
            Table = () => new TextTable(
                ["name", "kind", "state", "for", "owner", "fence", "key"],
                locks.SelectMany(info => info.Entries.Select(entry => (string[])
                [
                    KeyText.Of(info.Name), KindOf(info), StateOf(info, entry), TimeOf(entry, times.GetValueOrDefault(entry), now), OwnerOf(entry),
                    GoText.Number(entry.FencingRevision), KeyText.Of(entry.Key),
                ]))),
            Json = json => json.Object(null, () => json.List("locks", locks, (_, info) =>
            {
                json.Text("name", info.Name.ToString());
                json.Text("kind", KindOf(info));
                json.Number("places", info.Places ?? 0);
                json.List("entries", info.Entries, (_, entry) => Write(json, entry, times.GetValueOrDefault(entry)));
            }, always: true)),
        };

    public static string OwnerOf(EtcdLockEntry entry) =>
        entry.State == EtcdLockState.Blocking ? "another key" : entry.Owner.Length == 0 ? $"lease {entry.Lease}" : KeyText.Of(entry.Owner);

    private static string NoneBelow(EtcdKey prefix) =>
        $"No lock or election starts with {KeyText.Of(prefix)}. The SDK's named locks start with locks/.";

    private static void Write(GoJson json, EtcdLockEntry entry, EtcdHoldTime? held)
    {
        json.Text("key", entry.Key.ToString());
        json.Text("lease", entry.Lease.ToString());
        json.Number("fence", entry.FencingRevision);
        json.Text("state", entry.State switch
        {
            EtcdLockState.Holding => "holding",
            EtcdLockState.Waiting => "waiting",
            EtcdLockState.Blocking => "blocking",
            _ => "unknown",
        });
        json.Bool("reader", entry.IsReader);
        json.Text("owner", entry.Owner);
        json.Text("requested", TimeText.Of(entry.RequestedAt));
        json.Text("held_since", TimeText.Of(held?.Since));
        json.Text("held_bound", held is { } time ? BoundOf(time).TrimEnd() : "");
    }

    private static string KindOf(EtcdLockInfo info) => info.Kind switch
    {
        EtcdLockKind.Election => "election",
        EtcdLockKind.ReadWrite => "read-write lock",
        EtcdLockKind.Semaphore => "semaphore",
        _ => "lock",
    };

    private static string StateOf(EtcdLockInfo info, EtcdLockEntry entry) =>
        (info.Kind != EtcdLockKind.ReadWrite || entry.State == EtcdLockState.Blocking ? "" : entry.IsReader ? "reader " : "writer ")
            + entry.State switch
            {
                EtcdLockState.Holding => info.Kind == EtcdLockKind.Election ? "leads" : "holds",
                EtcdLockState.Waiting => "waits",
                EtcdLockState.Blocking => "blocks",
                _ => "holds or waits",
            };

    private static string TimeOf(EtcdLockEntry entry, EtcdHoldTime? held, DateTimeOffset now) =>
        held is { } time ? BoundOf(time) + Span(now - time.Since) : entry.RequestedAt is { } requested ? Span(now - requested) : "";

    private static string BoundOf(EtcdHoldTime time) =>
        time.Bound switch { EtcdHoldTimeBound.AtLeast => "at least ", EtcdHoldTimeBound.AtMost => "at most ", _ => "" };

    // Another machine's clock may be ahead.
    private static string Span(TimeSpan span) => GoText.Duration(TimeSpan.FromSeconds(Math.Max(0, (long)span.TotalSeconds)));
}
