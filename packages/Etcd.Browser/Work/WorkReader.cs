using Etcd.Browser.Stores;
using Etcd.Client;

namespace Etcd.Browser.Work;

/// <summary>Reads the schedules and groups of partitions that a user may read. A service's role usually covers only its own names.</summary>
internal sealed class WorkReader(IEtcdClient client, KeyRanges readable)
{
    private const string Schedules = "schedules/";
    private const string Partitions = "partitions/";

    public bool SeesAll => readable.Covers(Schedules) && readable.Covers(Partitions);

    public ValueTask<IReadOnlyList<EtcdScheduleStatus>> ReadSchedulesAsync(CancellationToken cancellation) => readable.Covers(Schedules)
        ? client.ListSchedulesAsync(cancellation)
        : ReadEachAsync<EtcdScheduleStatus>(Schedules, client.GetScheduleAsync, cancellation);

    public ValueTask<IReadOnlyList<EtcdPartitionGroupStatus>> ReadGroupsAsync(CancellationToken cancellation) => readable.Covers(Partitions)
        ? client.ListPartitionGroupsAsync(cancellation)
        : ReadEachAsync<EtcdPartitionGroupStatus>(Partitions, client.GetPartitionGroupAsync, cancellation);

    private static string PrefixOf(string root, string name) => $"{root}{WorkNames.Escape(name)}/";

    private async ValueTask<IReadOnlyList<T>> ReadEachAsync<T>(
        string root, Func<string, CancellationToken, ValueTask<T?>> read, CancellationToken cancellation)
        where T : class
    {
        var names = new SortedSet<string>(StringComparer.Ordinal);
        foreach (EtcdRange range in readable.Within(EtcdRange.Prefix(root)))
        {
            await foreach (EtcdKeyValue key in client.Kv.ListAsync(range, new() { KeysOnly = true }, cancellationToken: cancellation))
                names.Add(WorkNames.Unescape(key.Key.ToString().Split('/')[1]));
        }

        List<T> found = [];
        foreach (string name in names.Where(name => name.Length > 0 && readable.Covers(PrefixOf(root, name))))
        {
            if (await read(WorkNames.Quote(name), cancellation) is { } status)
                found.Add(status);
        }

        return found;
    }
}
