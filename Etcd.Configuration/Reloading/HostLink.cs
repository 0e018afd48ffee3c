using Etcd.Configuration.Rollouts.Instance;
using Etcd.Configuration.Validation;

namespace Etcd.Configuration.Reloading;

/// <summary>What the host's options have to say about a provider's settings.</summary>
/// <param name="IsAwaited">Whether a host is still to check the loaded settings. Until then they are neither saved as good nor reported as applied.</param>
/// <param name="BeforeUse">Checks a revision before it becomes visible; null without validation.</param>
/// <param name="BeforeSave">Without validation, checks a revision before it is saved; null for none.</param>
internal sealed record HostLink(bool IsAwaited, OptionsCheck? BeforeUse = null, OptionsCheck? BeforeSave = null)
{
    /// <summary>What rollouts judge the host by; null without one.</summary>
    public HostHealth? Health { get; init; }
}
