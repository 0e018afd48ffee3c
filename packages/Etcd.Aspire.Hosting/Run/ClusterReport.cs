namespace Aspire.Hosting.Run;

/// <summary>A snapshot of a cluster's health: the reports of all its members.</summary>
internal sealed record ClusterReport(IReadOnlyList<MemberReport> Members)
{
    private const string NoSpace = "NOSPACE";
    private const string Corrupt = "CORRUPT";
    private const string PortRemedy = "Stop that server, or start the cluster on other ports.";
    private const string PasswordRemedy = "The root password is stored with the data. Pass the stored one to WithPassword, "
        + "change it with 'etcdctl user passwd root', or delete the data directory.";

    private IEnumerable<MemberReport> Voters => Members.Where(static m => !m.IsLearner);

    public MemberReport? Leader => Members.FirstOrDefault(static m => m.Leads);

    /// <summary>How many voting members there are. One that does not answer counts.</summary>
    public int Votes => Voters.Count();

    public int Serving => Voters.Count(static m => m.Serves);

    public int Needed => (Votes / 2) + 1;

    /// <summary>How many of the serving members the cluster can lose and still have a quorum.</summary>
    public int FailureTolerance => Math.Max(0, Serving - Needed);

    /// <summary>The members' problems, whether or not the cluster still has a quorum.</summary>
    public IEnumerable<string> Problems => Members.Where(static m => m.Problem is not null).Select(static m => $"{m.Member.Name} {m.Problem}");

    /// <summary>Why the cluster does not serve all requests; null if it does.</summary>
    public string? Failure =>
        // Even if a majority serves: the connection string would lead some requests to the other server.
        Members.FirstOrDefault(static m => m.IsPortTaken) is { } displaced ? $"{displaced.Member.Name} {displaced.Problem}. {PortRemedy}"
        : Members.FirstOrDefault(static m => m.RejectsCredentials) is { } member ? $"{member.Member.Name} {member.Problem}. {PasswordRemedy}"
        : Serving < Needed ? $"{Serving} of {Votes} members serve, and a quorum is {Needed}: {string.Join("; ", Problems)}."
        : Has(NoSpace) ? $"Writes are refused, because the store is full: {string.Join("; ", Problems)}. Compact, defragment each member, then disarm the alarm."
        : Has(Corrupt) ? $"Requests are refused, because members have different data: {string.Join("; ", Problems)}."
        : null;

    private bool Has(string alarm) => Members.Any(m => m.Alarms.Contains(alarm));
}
