using System.Globalization;
using System.Text;
using Etcd.Bench.Compare;

namespace Etcd.Bench.Limits;

/// <summary>What was done with the usual number of items, and with ten times as many.</summary>
internal sealed record LimitRow(string Items, int Usual, LimitFigure AtUsual, LimitFigure AtTenTimes)
{
    /// <summary>From this factor on, a cost for each item counts as growing.</summary>
    public const double GrowthMin = 1.25;

    /// <summary>Whether the figures are the real etcd's.</summary>
    public bool IsOfEtcd { get; init; }

    public double TimeGrowth => AtTenTimes.Microseconds / AtUsual.Microseconds;

    public double MemoryGrowth => AtTenTimes.Bytes / AtUsual.Bytes;
}

/// <summary>Ten times the usual numbers, as text.</summary>
internal sealed class LimitsReport(LimitsOptions options, MachineFacts machine, Side side, Side? etcd = null)
{
    private const string Connections = "connections";

    public List<LimitRow> Rows { get; } = [];

    public List<Refusal> Refusals { get; } = [];

    public string Render() => string.Create(
        CultureInfo.InvariantCulture,
        $"""
        # Ten times what the other results measure

        Written by `{options.Command}` on {machine.Time}. Medians of {options.Passes} passes. The two numbers of items have a server each, and these take turns; a step begins when both are quiet.

        - Server: `{Path.GetFileName(side.Executable)}` {side.Version}, one member, with an empty folder in each pass.{(etcd is null ? "" : $" Beside it: etcd {etcd.Version}.")}
        - Machine: {machine.Processor}, {machine.Processors} processors, {machine.Memory}; {machine.System}; {machine.Runtime}; load average before the run {machine.LoadBefore}. Client and server share the processors.
        - Disk: {machine.Disk}.
        - Time is that of the whole, divided by the items, with the client's part; before it, the server did the same with a tenth of the usual number. Memory is what the server's resident set grew by, divided by the items.
        - Values have 256 bytes if nothing else is said. The newest 32 MiB of them are in the server's memory, and all are in the system's cache unless the disk is mentioned.
        {Reasons()}
        {Tables()}
        """);

    public string Tables()
    {
        var text = new StringBuilder();
        if (Rows.Count > 0)
        {
            Row(text, "items", "what is done", "time each, µs", "memory each, bytes", "at ten times: time each, µs", "memory each, bytes", "time grows", "memory grows");
            Row(text, "---", "---", "---:", "---:", "---:", "---:", "---:", "---:");
        }

        string items = "";
        foreach (LimitRow row in Rows)
        {
            string name = string.Create(CultureInfo.InvariantCulture, $"{row.Usual:N0} {row.Items}{(row.IsOfEtcd ? ", etcd" : "")}");
            Row(
                text, name == items ? "" : name, row.AtUsual.What, Number(row.AtUsual.Microseconds), Number(row.AtUsual.Bytes),
                Number(row.AtTenTimes.Microseconds), Number(row.AtTenTimes.Bytes), Growth(row.TimeGrowth), Growth(row.MemoryGrowth));
            items = name;
        }

        if (Rows.Count > 0)
            text.AppendLine().AppendLine(Growing()).AppendLine();
        if (Refusals.Count > 0)
        {
            Row(text, "refused", "limit", "answer", "after, ms");
            Row(text, "---", "---", "---", "---:");
        }

        foreach (Refusal refusal in Refusals)
            Row(text, refusal.What, $"`{refusal.Limit}`", refusal.Answer, Number(refusal.Milliseconds));
        return text.ToString();
    }

    /// <summary>What is behind figures that would surprise.</summary>
    private string Reasons()
    {
        var text = new StringBuilder();
        if (Rows.Any(row => row.Items == Connections))
            text.AppendLine("- Memory of connections is that of open ones, most of them idle.");

        return text.ToString();
    }

    private string Growing()
    {
        LimitRow[] rows = [.. Rows.Where(row => !row.IsOfEtcd)];
        string[] growing =
        [
            .. rows.Where(row => Grows(row.TimeGrowth)).Select(row => $"time: {row.Items}, {row.AtUsual.What} ({Growth(row.TimeGrowth)} times)"),
            .. rows.Where(row => Grows(row.MemoryGrowth)).Select(row => $"memory: {row.Items} ({Growth(row.MemoryGrowth)} times)"),
        ];
        return growing.Length == 0
            ? string.Create(CultureInfo.InvariantCulture, $"Nothing grows faster than the items (by a factor of {LimitRow.GrowthMin} or more).")
            : $"Faster than the items grow: {string.Join("; ", growing)}.";
    }

    // The usual number may have taken no new memory, which leaves nothing to compare with.
    private static bool Grows(double factor) => double.IsFinite(factor) && factor >= LimitRow.GrowthMin;

    private static void Row(StringBuilder text, params string[] cells) => text.Append("| ").AppendJoin(" | ", cells).AppendLine(" |");

    private static string Growth(double factor) => double.IsFinite(factor) ? factor.ToString("0.00", CultureInfo.InvariantCulture) : "";

    // Three digits that matter.
    private static string Number(double value) =>
        double.IsNaN(value) ? "" : value.ToString(value >= 100 ? "0" : value >= 10 ? "0.0" : value >= 1 ? "0.00" : "G3", CultureInfo.InvariantCulture);
}
