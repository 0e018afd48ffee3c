using System.Globalization;
using System.Text;
using Etcd.Bench.Compare;

namespace Etcd.Bench.Light;

internal static class LightReport
{
    public static string Render(LightOptions options, MachineFacts machine, IReadOnlyList<LightFigures> found) => string.Create(
        CultureInfo.InvariantCulture,
        $"""
        ## What the server costs when little is asked

        Written by `{options.Command}` on {machine.Time}. In brackets: the ratio to the first column.

        - Machine: {machine.Processor}, {machine.Processors} processors, {machine.Memory}; {machine.System}; {machine.Runtime}; load average before the run {machine.LoadBefore}.
        - Disk: {machine.Disk}.
        - Starts: one member with an empty folder, until it answers with a leader; medians of {options.Starts}.
        - Memory: the resident set of one member, five seconds after its start; and after {LightRun.CallsForMemory:N0} puts and as many reads of 100,000 keys, by 500 clients. An idle etcd collects its garbage only after two minutes, later than this looks.
        - Load: three members, warmed up for {options.WarmUp.TotalSeconds:0.#} s at {LightRun.PutsPerSecond[^1]} puts a second; then the mean of {options.TurnCount} turns of {options.TurnLength.TotalSeconds:0.#} s in changing order, while the clusters of the other sides are idle. Ten clients put values of 256 bytes through all members, on new connections and from {Turns.ShortRamp.TotalMilliseconds} ms before each turn. Processor time is of the three together, in percent of one core.
        - ours: run by .NET, published with ReadyToRun code. native: the same server as a native executable.

        {Table(found)}
        """);

    public static string Table(IReadOnlyList<LightFigures> found)
    {
        var text = new StringBuilder();
        Row(text, "", found.Select(side => side.Side));
        Row(text, "---", found.Select(_ => "---:"));
        Numbers("start, ms", figures => figures.StartMilliseconds);
        Numbers("processor time of a start, ms", figures => figures.StartCpuMilliseconds);
        Numbers("memory of an empty member, MB", figures => figures.Memory.Empty / 1e6);
        Numbers("of that, files of the program, which members share", figures => figures.Memory.EmptyFiles / 1e6);
        Numbers("memory after 100,000 keys under load, MB", figures => figures.Memory.Loaded / 1e6);
        Numbers($"the same {LightRun.Rest.TotalSeconds:0} s later", figures => figures.Memory.Rested / 1e6);
        Numbers("three members after 100,000 puts from 1,000 clients, MB", figures => figures.ClusterBytes / 1e6);
        foreach (int rate in LightRun.PutsPerSecond)
            Numbers(rate == 0 ? "three idle members, % of a core" : $"the same with {rate} puts a second", figures => figures.CpuPercents[rate], "0.0");
        return text.ToString();

        void Numbers(string title, Func<LightFigures, double> of, string format = "0") =>
            Row(text, title, found.Select((side, i) => of(side).ToString(format, CultureInfo.InvariantCulture)
                + (i == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" ({of(side) / of(found[0]):0.00})"))));
    }

    private static void Row(StringBuilder text, string title, IEnumerable<string> cells) =>
        text.Append("| ").Append(title).Append(" | ").AppendJoin(" | ", cells).AppendLine(" |");
}
