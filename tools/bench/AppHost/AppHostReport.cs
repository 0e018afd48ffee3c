using System.Globalization;
using Etcd.Bench.Compare;

namespace Etcd.Bench.AppHost;

internal static class AppHostReport
{
    public static string Render(string command, MachineFacts machine, IReadOnlyList<Checkout> checkouts)
    {
        IEnumerable<string> rows = checkouts.SelectMany(static c => c.Figures).Select(static f => f.Row).Distinct()
            .Select(row => $"| {row} | {string.Join(" | ", checkouts.Select(c => Cell([.. c.Figures.Where(f => f.Row == row).Select(static f => f.Value)])))} |");
        return $"""
            ## Figures

            Written by `{command}` on {machine.Time}. Medians, with the range of the passes.

            - Machine: {machine.Processor}, {machine.Processors} processors, {machine.Memory}; {machine.System}; {machine.Runtime}; {machine.Disk}.

            | | {string.Join(" | ", checkouts.Select(static c => c.Name))} |
            |---|{string.Concat(checkouts.Select(static _ => "---:|"))}
            {string.Join('\n', rows)}

            """;
    }

    private static string Cell(double[] values) => values.Length == 0 ? ""
        : values.Min() == values.Max() ? Number(values[0])
        : $"{Number(Medians.Of(values, static v => v))} ({Number(values.Min())} to {Number(values.Max())})";

    private static string Number(double value) => value.ToString(value < 20 ? "0.#" : "N0", CultureInfo.InvariantCulture);
}
