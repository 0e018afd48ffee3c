using Etcd.Bench.Compare;

namespace Etcd.Bench.Faults;

/// <summary>One kind of request at one member.</summary>
/// <param name="Count">The number of requests.</param>
/// <param name="Failed">Those that got an error or no response.</param>
/// <param name="Slowest">The highest latency, from the due time; failed requests count too.</param>
/// <param name="LongestGap">The longest time without a successful response.</param>
internal sealed record RequestFigures(int Count, int Failed, TimeSpan Slowest, TimeSpan LongestGap);

/// <summary>What one member's clients saw. <c>LostTtls</c> has the TTL of each lost lease.</summary>
internal sealed record MemberFigures(RequestFigures Puts, RequestFigures Reads, RequestFigures Renewals, IReadOnlyList<int> LostTtls)
{
    public IEnumerable<RequestFigures> Requests => [Puts, Reads, Renewals];
}

/// <summary>One fault on one cluster.</summary>
internal sealed record FaultCase(Fault Fault, int Size, Side Side)
{
    public string Label => $"{Fault.Name}-{Size}-{Side.Name}";
}

/// <summary>The result of one run.</summary>
internal sealed record FaultFigures(FaultCase Case)
{
    /// <summary>A shorter lease may expire during an ordinary election.</summary>
    private const int ProtectedTtlMin = 5;

    /// <summary>Empty if the run has an <see cref="Error"/>.</summary>
    public IReadOnlyList<MemberFigures> Members { get; init; } = [];

    /// <summary>The increase of the Raft term, so a leadership transfer counts too.</summary>
    public int Elections { get; init; }

    /// <summary>The longest delay within the bench itself, which the latencies include.</summary>
    public TimeSpan ClientLag { get; init; }

    /// <summary>What proves that the fault took effect.</summary>
    public string Evidence { get; init; } = "";

    /// <summary>Whether every member served again after the fault.</summary>
    public bool Recovered { get; init; } = true;

    /// <summary>Why the run measured nothing.</summary>
    public string? Error { get; init; }

    public IEnumerable<MemberFigures> HealthyMembers => Members.Where((_, member) => member != Case.Fault.Victim);

    /// <summary>The reasons to fail the command. Only our server is held to the requirements, but every run must be valid.</summary>
    public IEnumerable<string> Violations()
    {
        if (Error is not null)
            yield return Error;
        if (Case.Side.Name != Side.Ours)
            yield break;
        if (HealthyMembers.Sum(member => member.LostTtls.Count(ttl => ttl >= ProtectedTtlMin)) is > 0 and int lost)
            yield return $"leases with TTL >= {ProtectedTtlMin} lost though renewed through healthy members: {lost}";
        if (Case.Fault.ForbidsElections && Elections > 0)
            yield return $"elections though none is allowed: {Elections}";
        if (!Recovered)
            yield return "a member did not serve again after the fault";
    }
}
