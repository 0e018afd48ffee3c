using Etcd.Server.Peers;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>What the other members' answers mean for a member without data.</summary>
internal enum FirstStartDecision
{
    /// <summary>Too few have answered.</summary>
    Wait,

    /// <summary>It has never taken part under its id, and may do so now.</summary>
    TakePart,

    /// <summary>It has taken part and lost its data. Under its id, it must never vote again.</summary>
    Lost,
}

/// <summary>Decides whether a member without data may take part (docs/internals/raft.md, A lost disk). Pure.</summary>
/// <param name="others">The number of the other voters.</param>
internal readonly record struct FirstStartRule(int others)
{
    /// <summary>
    /// How many others must remember a first start before it counts: with the member itself, a majority. So of any majority of the others, at least one
    /// remembers it.
    /// </summary>
    public int Witnesses => (others + 1) / 2;

    /// <summary>Decides by the answers so far.</summary>
    /// <param name="answers">One answer of each member that has answered.</param>
    /// <param name="begun">How many of them have data now, but had none while this member already had none.</param>
    /// <param name="mayBeNew">Whether a majority without data may begin a new cluster.</param>
    public FirstStartDecision Decide(IReadOnlyCollection<FirstStartAnswer> answers, int begun, bool mayBeNew)
    {
        if (answers.Any(static a => a.HasTakenPart))
            return FirstStartDecision.Lost;

        // A member without data may have lost it, and with it what it knew of this one.
        int empty = answers.Count(static a => a.IsEmpty);
        return answers.Count - empty > others / 2 || (mayBeNew && 1 + empty + begun > (others + 1) / 2)
            ? FirstStartDecision.TakePart
            : FirstStartDecision.Wait;
    }
}
