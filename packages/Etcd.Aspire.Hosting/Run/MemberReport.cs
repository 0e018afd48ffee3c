using System.Globalization;
using Etcd.Client;
using Etcd.Protocol.Errors;

namespace Aspire.Hosting.Run;

/// <summary>A snapshot of a member's health.</summary>
/// <param name="Member">The member.</param>
/// <param name="Status">Its status response; null if it did not respond.</param>
internal sealed record MemberReport(EtcdMemberResource Member, EtcdMemberStatus? Status)
{
    private const string AlarmMark = "alarm:";
    private const string MemberMark = "memberID:";

    /// <summary>Whether it rejected the AppHost's credentials instead of reporting its status.</summary>
    public bool RejectsCredentials { get; init; }

    /// <summary>Whether another etcd server responded on its client port.</summary>
    public bool IsPortTaken { get; init; }

    public bool Responds => Status is not null || RejectsCredentials;

    public bool Leads => Status is { Leader: > 0 } status && status.Leader == status.Header.MemberId;

    /// <summary>Whether it can serve requests.</summary>
    public bool Serves => Status is { Leader: > 0 } && Stall is null;

    /// <summary>Whether it has a problem that a normal startup does not explain.</summary>
    public bool NeedsHelp => IsPortTaken || RejectsCredentials || Member.IsPaused || Member.IsRemoved || Alarms.Count > 0;

    public bool IsLearner => Status is { IsLearner: true };

    /// <summary>The alarms that this member raised, such as NOSPACE. The status of each member lists those of all.</summary>
    public IReadOnlyList<string> Alarms => Status is not { } status ? [] :
        [.. status.Errors.Where(e => e.Contains(MemberMark + status.Header.MemberId.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal)).Select(NameOfAlarm)];

    /// <summary>Why it does not serve as it should; null if it does.</summary>
    public string? Problem =>
        IsPortTaken ? $"cannot use port {Member.Client.Port}: another etcd server listens there"
        : Member.IsPaused ? "is paused: its process is suspended"
        : Member.IsRemoved ? "was removed from the cluster"
        : RejectsCredentials ? Member.Parent.PasswordParameter is null ? "requires a password" : "rejects the password"
        : Status is null ? "does not respond"
        : Stall is { } stall ? $"is stalled{stall[EtcdErrors.MemberStalled.Text.Length..]}"
        : Status.Leader == 0 ? "has no leader"
        : Alarms is [_, ..] alarms ? $"raised the alarm {string.Join(", ", alarms)}"
        : Status.Errors.FirstOrDefault(static e => !e.Contains(AlarmMark, StringComparison.Ordinal));

    // "etcdserver: member is stalled: <cause>"
    private string? Stall => Status?.Errors.FirstOrDefault(static e => e.StartsWith(EtcdErrors.MemberStalled.Text, StringComparison.Ordinal));

    private static string NameOfAlarm(string error) => error[(error.IndexOf(AlarmMark, StringComparison.Ordinal) + AlarmMark.Length)..].Trim();
}
