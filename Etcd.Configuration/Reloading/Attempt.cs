using Etcd.Configuration.Mapping;
using Etcd.Configuration.Rollouts;

namespace Etcd.Configuration.Reloading;

internal enum AttemptPhase
{
    /// <summary>Its keys are older or newer than the candidate expects.</summary>
    Misfit,

    /// <summary>It passed validation, and is not in use.</summary>
    Valid,

    /// <summary>Its settings are visible.</summary>
    Running,

    /// <summary>It was taken back while the application's code was blocked. The listeners have not heard that yet.</summary>
    Abandoned,

    /// <summary>Final for this rollout.</summary>
    Refused,
}

/// <summary>A rollout's candidate on top of one view. It has settings while it is valid, running or abandoned.</summary>
internal sealed record Attempt(Candidate Candidate, long View, HostLink Host)
{
    public AttemptPhase Phase { get; private init; }

    public SettingsSnapshot? Settings { get; private init; }

    public string? Refusal { get; private init; }

    public (CandidateState? State, string? Reason) Verdict => Phase switch
    {
        AttemptPhase.Misfit => (null, null),
        AttemptPhase.Valid => (CandidateState.Valid, null),
        AttemptPhase.Running => (CandidateState.Running, null),
        _ => (CandidateState.Refused, Refusal),
    };

    public Attempt Pass(SettingsSnapshot settings) => this with { Phase = AttemptPhase.Valid, Settings = settings };

    public Attempt RunIfValid() => Phase == AttemptPhase.Valid ? this with { Phase = AttemptPhase.Running } : this;

    public Attempt Abandon(string reason) => this with { Phase = AttemptPhase.Abandoned, Refusal = reason };

    public Attempt Refuse(string reason) => this with { Phase = AttemptPhase.Refused, Settings = null, Refusal = reason };
}
