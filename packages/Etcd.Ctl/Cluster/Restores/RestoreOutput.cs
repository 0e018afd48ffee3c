using Etcd.Client;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Keys;
using Etcd.Utl.Archives;
using Etcd.Utl.Databases;

namespace Etcd.Ctl.Cluster.Restores;

/// <summary>The output of restore, in each format.</summary>
internal static class RestoreOutput
{
    /// <summary>The output of a dry run.</summary>
    /// <param name="presentRevision">The current revision.</param>
    /// <param name="target">The state to restore.</param>
    /// <param name="source">Its point in an archive; null for a file.</param>
    /// <param name="back">The backup that would be made; null for no backup.</param>
    /// <param name="isExact">Whether leases and their keys would be replaced too.</param>
    public static CommandOutput Plan(
        long presentRevision, DatabaseStatus target, ArchivedSnapshot? source, IPreRestoreBackup? back, bool isExact) => new()
        {
            Simple = output =>
            {
                string ofTime = target.Time is { } time ? $" of {TimeText.Of(time)}" : "";
                output.WriteLine($"would replace revision {GoText.Number(presentRevision)} by revision {GoText.Number(target.Revision)}{ofTime}, "
                    + $"with {CountText(target.TotalKey)}");
                output.WriteLine(isExact
                    ? "leases and their keys, such as locks, would be replaced too"
                    : "live leases and their keys would be kept, and the snapshot's leased keys would not be revived (see --exact)");
                output.WriteLine(back?.Plan ?? "the current state would not be kept");
            },
            Json = json => json.Object(null, () =>
            {
                json.Number("revision", target.Revision, always: true);
                json.Text("time", TimeText.Of(target.Time));
                json.Number("keys", target.TotalKey, always: true);
                json.Number("revision_before", presentRevision);
                json.Bool("exact", isExact, always: true);
                WriteSource(json, source);
            }),
            Table = () => new TextTable(
                ["revision", "time", "keys", "current revision", "exact"],
                [
                    [
                        GoText.Number(target.Revision), TimeText.Of(target.Time), GoText.Number(target.TotalKey),
                        GoText.Number(presentRevision), GoText.Bool(isExact),
                    ],
                ]),
        };

    /// <summary>The output of a completed restore.</summary>
    /// <param name="target">The state that was restored.</param>
    /// <param name="source">Its point in an archive; null for a file.</param>
    /// <param name="result">The result.</param>
    /// <param name="back">The backup of the previous state; null if there is no backup.</param>
    /// <param name="goBack">The command that undoes the restore; null if there is no backup.</param>
    public static CommandOutput Done(
        EtcdPreparedRestore target, ArchivedSnapshot? source, EtcdRestoreResult result, IPreRestoreBackup? back, string? goBack) => new()
        {
            Simple = output =>
            {
                output.WriteLine($"restored: revision {GoText.Number(result.Revision)} has the keys of revision {GoText.Number(target.Revision)}");
                WriteLeased(output, "kept, on live leases", result.Kept);
                WriteLeased(output, "not revived, leased in the snapshot", result.Omitted);
                if (goBack is not null)
                    output.WriteLine($"to go back: {goBack}");
            },
            Json = json => json.Object(null, () =>
            {
                json.Number("revision", target.Revision, always: true);
                json.Number("keys", target.KeyCount, always: true);
                json.Number("revision_before", result.ReplacedRevision);
                json.Number("revision_after", result.Revision);
                json.Text("backup", back?.File ?? "");
                json.Text("go_back", goBack ?? "");
                WriteLeased(json, "kept", result.Kept);
                WriteLeased(json, "omitted", result.Omitted);
                WriteSource(json, source);
            }),
            Table = () => new TextTable(
                ["revision", "keys", "revision before", "revision after", "go back", "kept keys", "omitted keys"],
                [
                    [
                        GoText.Number(target.Revision), GoText.Number(target.KeyCount),
                        GoText.Number(result.ReplacedRevision), GoText.Number(result.Revision),
                        goBack ?? "", GoText.Number(result.Kept.KeyCount), GoText.Number(result.Omitted.KeyCount),
                    ],
                ]),
        };

    /// <summary>A number of keys, for people.</summary>
    public static string CountText(long keys) => keys == 1 ? "1 key" : $"{GoText.Number(keys)} keys";

    private static void WriteSource(GoJson json, ArchivedSnapshot? source)
    {
        json.Text("timeline", source?.Timeline ?? "");
        json.Text("time_reached", source?.TimeReached ?? "");
    }

    private static void WriteLeased(ByteOutput output, string title, EtcdLeasedKeys leased)
    {
        if (leased is { KeyCount: 0, LeaseCount: 0 })
            return;

        output.WriteLine(
            $"{title}: {CountText(leased.KeyCount)}, {GoText.Number(leased.LeaseCount)} {(leased.LeaseCount == 1 ? "lease" : "leases")}");
        foreach (EtcdKey key in leased.FirstKeys)
            output.WriteLine($"  {KeyText.Of(key)}");
        if (leased.KeyCount > leased.FirstKeys.Count)
            output.WriteLine($"  and {GoText.Number(leased.KeyCount - leased.FirstKeys.Count)} more");
    }

    private static void WriteLeased(GoJson json, string name, EtcdLeasedKeys leased)
    {
        json.Number($"{name}_leases", leased.LeaseCount);
        json.Number($"{name}_keys", leased.KeyCount);
        json.ByteStrings($"{name}_first_keys", leased.FirstKeys.Select(static key => key.Memory));
    }
}
