using Etcd.Bench.Compare;

namespace Etcd.Bench.Faults.Application;

/// <summary>What an <see cref="SdkLoad"/> saw in a period. The gaps are those of the worst client.</summary>
internal sealed record SdkFigures(
    RequestFigures Puts, RequestFigures Reads, RequestFigures Locks, TimeSpan WatchGap, TimeSpan SettingsGap, int LostLocks)
{
    public IEnumerable<RequestFigures> Calls => [Puts, Reads, Locks];
}

/// <summary>One kind of fault on one side.</summary>
/// <param name="Fault">Its name in the report.</param>
/// <param name="Side">The server.</param>
/// <param name="Sdk">The SDK's calls over all repetitions.</param>
/// <param name="Forwarded">The plain gRPC puts through the followers, per repetition; empty if there were none.</param>
/// <param name="SlowestLateCall">The slowest SDK call in the second half of a lasting fault; null for other faults.</param>
internal sealed record ApplicationFigures(
    string Fault, Side Side, SdkFigures Sdk, IReadOnlyList<RequestFigures> Forwarded, TimeSpan? SlowestLateCall)
{
    /// <summary>The reasons to fail the command. Latencies depend on the machine, so they are only reported.</summary>
    public IEnumerable<string> Violations()
    {
        (string What, int Count)[] harms =
        [
            ("failed SDK calls", Sdk.Calls.Sum(calls => calls.Failed)),
            ("failed puts through followers", Forwarded.Sum(puts => puts.Failed)),
            ("lost locks", Sdk.LostLocks),
        ];
        return harms.Where(harm => Side.Name == Side.Ours && harm.Count > 0).Select(harm => $"{harm.What}: {harm.Count}");
    }
}
