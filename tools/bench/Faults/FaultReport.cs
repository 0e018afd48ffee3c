using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Faults.Clients;

namespace Etcd.Bench.Faults;

/// <summary>The results as Markdown: a summary of the healthy members, then a table per fault with every member.</summary>
internal static class FaultReport
{
    private static readonly string LostLeasesTitle = $"lost leases, TTL {string.Join(" / ", MemberLoad.Ttls)}";

    public static string Render(FaultOptions options, MachineFacts machine, IEnumerable<Side> sides, IReadOnlyList<FaultFigures> runs) => $"""
        # Faults beside the real etcd

        {Conditions(options, machine, sides)}
        - Concurrent clusters: up to {options.Jobs}.
        - Per member: {MemberLoad.PutsPerSecond} puts/s, {MemberLoad.ReadsPerSecond} reads/s, {MemberLoad.LeasesPerTtl} leases of each TTL.

        ## Summary

        {Summary(runs)}

        {Details(runs)}

        """;

    public static string Conditions(FaultOptions options, MachineFacts machine, IEnumerable<Side> sides) => $"""
        Written by `{options.Command}` on {machine.Time}. tools/bench/README.md describes the method.

        - Machine: {machine.Processor}, {machine.Processors} processors, {machine.Memory}; {machine.System}; {machine.Runtime}.
        - Load average before the run: {machine.LoadBefore}.
        - Disk: {machine.Disk}.
        - Servers: {string.Join(", ", sides.Select(side => $"{side.Name} {side.Version}"))}.
        """;

    public static string Summary(IEnumerable<FaultFigures> runs) => $"""
        Unless a column says otherwise, times are those of the worst healthy member, and counts are totals over the healthy members.

        | fault | members | server | elections | slowest request, s | longest without a write, s | failed requests | {LostLeasesTitle} | faulty member without a write, s | client lag, s | observed |
        | --- | ---: | --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | --- |
        {string.Join('\n', runs.Select(SummaryRow))}
        """;

    public static string Details(IEnumerable<FaultFigures> runs) => string.Join("\n\n", runs.GroupBy(run => run.Case.Fault).Select(group => $"""
        ## {group.Key.Name}

        {Describe(group.Key)}

        | members | server | member | slowest put / read / renewal, s | longest without a write, s | failed puts | failed reads | failed renewals | {LostLeasesTitle} |
        | ---: | --- | --- | ---: | ---: | ---: | ---: | ---: | ---: |
        {string.Join('\n', group.SelectMany(run => run.Members.Select((figures, member) => MemberRow(run.Case, member, figures))))}
        """));

    private static string Describe(Fault fault) =>
        fault.Description + (fault.ExtraPutsPerSecond > 0 ? $" Another {fault.ExtraPutsPerSecond} puts/s go through m{Fault.Bystander}." : "");

    private static string SummaryRow(FaultFigures run)
    {
        (Fault fault, int size, Side side) = run.Case;
        if (run.Error is not null)
            return Row(fault.Name, size, side.Name, "", "", "", "", "", "", "", $"**not measured:** {run.Error.Split('\n')[0]}");

        RequestFigures[] requests = [.. run.HealthyMembers.SelectMany(member => member.Requests)];
        return Row(
            fault.Name, size, side.Name, run.Elections,
            Seconds(requests.Max(kind => kind.Slowest)),
            Seconds(run.HealthyMembers.Max(member => member.Puts.LongestGap)),
            requests.Sum(kind => kind.Failed),
            LostLeases([.. run.HealthyMembers.SelectMany(member => member.LostTtls)]),
            fault.Victim is int victim ? Seconds(run.Members[victim].Puts.LongestGap) : "",
            Seconds(run.ClientLag),
            run.Evidence + (run.Recovered ? "" : "; **a member did not recover**"));
    }

    private static string MemberRow(FaultCase run, int member, MemberFigures figures) => Row(
        run.Size, run.Side.Name,
        $"m{member}{(member == Fault.Leader ? ", first leader" : "")}{(member == run.Fault.Victim ? ", **faulty**" : "")}",
        string.Join(" / ", figures.Requests.Select(kind => Seconds(kind.Slowest))),
        Seconds(figures.Puts.LongestGap),
        Failed(figures.Puts), Failed(figures.Reads), Failed(figures.Renewals),
        LostLeases(figures.LostTtls));

    private static string Failed(RequestFigures requests) => $"{requests.Failed} of {requests.Count}";

    private static string LostLeases(IReadOnlyList<int> lost) => string.Join(" / ", MemberLoad.Ttls.Select(ttl => lost.Count(one => one == ttl)));

    public static string Seconds(TimeSpan time) => time.TotalSeconds.ToString("0.00", CultureInfo.InvariantCulture);

    public static string Row(params object[] cells) => $"| {string.Join(" | ", cells)} |";
}
