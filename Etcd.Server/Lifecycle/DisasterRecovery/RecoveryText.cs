using System.Text;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>Formats the member table and the plan that <see cref="RecoverCommand"/> shows before it acts.</summary>
internal static class RecoveryText
{
    public static string Members(IReadOnlyList<ProbeResult> members)
    {
        int width = members.Max(static s => s.Name.Length);
        return string.Concat(members.Select(s => $"{s.Name.PadRight(width)}  {Describe(s)}\n"));
    }

    public static string Plan(RecoveryPlan plan, IReadOnlyList<ProbeResult> members, bool isOnlyHistory)
    {
        RecoveryOrder order = plan.Order;
        string[] lost = [.. members.Where(static s => s.Report?.Condition is null or MemberState.Waiting or MemberState.Damaged).Select(static s => s.Name)];
        var text = new StringBuilder("\n");
        Line(order.To != 0 ? $"Source:  the archive, at revision {order.To}."
            : $"Source:  {(order.Timeline is null ? plan.First.Name : "the archive")}{(plan.Losses.Count == 0 && isOnlyHistory ? ", which has the newest data" : "")}.");
        if (order.Timeline is null && plan.First.Report!.Condition == MemberState.Removed)
            Line($"Warning: {plan.First.Name} was removed, and has nothing that the cluster has written since.");

        Line(order.To != 0 || lost.Length == 0 ? "Lost:    any later write." : $"Lost:    any later write, which can have reached only {string.Join(", ", lost)}.");
        foreach (string loss in plan.Losses)
            Line($"         Also {loss}.");

        Line($"Changed: the revision rises by at least {RecoveryOrder.Margin}, history is compacted, and all leases are revoked with their keys.");
        Line("Members: all get new IDs. Those that respond rejoin, and keep their old data on their volumes.");
        foreach (ProbeResult idle in members.Where(static s => s.Report is null))
            Line($"         Afterwards, start {idle.Name} only with an empty volume. With its old one, it may serve the old data.");

        return text.Append('\n').ToString();

        void Line(string line) => text.Append(line).Append('\n');
    }

    private static string Describe(ProbeResult member) => member.Report switch
    {
        null => $"{(member.IsUnsupported ? "cannot report" : "no response")}: {member.Error}",
        { HasQuorum: true } report => $"serving at revision {report.Revision}",
        { Condition: MemberState.Waiting } => "no data",
        { Condition: MemberState.Starting } => "starting",
        { Condition: MemberState.Recovering } => "recovering",
        { Condition: MemberState.Damaged } report => $"corrupt: {report.Damage}",
        var report => $"{report.DescribeData()}, log index {report.Index}, term {report.Term}, member {new MemberId(report.Member)}"
            + report.Condition switch
            {
                MemberState.RolledBack => ", rolled back",
                MemberState.Diverged => ", diverged",
                MemberState.Removed => ", removed",
                _ => "",
            },
    };
}
