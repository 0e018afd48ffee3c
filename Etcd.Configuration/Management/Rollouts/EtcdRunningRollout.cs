using Etcd.Client;

namespace Etcd.Configuration;

/// <summary>A gradual rollout that is in progress, with its candidate. Immutable.</summary>
public sealed class EtcdRunningRollout
{
    internal EtcdRunningRollout(string? prefix, EtcdRolloutProgress progress, IReadOnlyList<EtcdSettingChange> changes) =>
        (Prefix, Progress, Changes) = (prefix, progress, changes);

    /// <summary>The prefix by which to watch, promote or abort it; null if the user may not read that prefix's history.</summary>
    public string? Prefix { get; }

    /// <summary>Its progress, without the instances. Without a <see cref="Prefix"/>, only the ID and the phase are known.</summary>
    public EtcdRolloutProgress Progress { get; }

    /// <summary>
    /// The changes that the rollout would commit below the requested prefix; empty if the user may not read them. As in the
    /// history, a very long value reads <c>(not recorded: ...)</c>.
    /// </summary>
    public IReadOnlyList<EtcdSettingChange> Changes { get; }

    internal EtcdKeyValue? Status { get; init; }

    internal EtcdSettingsHistoryEntry? Record { get; init; }

    /// <summary>Names the rollout, without values.</summary>
    public override string ToString() => $"Rollout {Progress.Id}{(Prefix is null ? "" : $" of {Prefix} by {Progress.Author}")}";
}
