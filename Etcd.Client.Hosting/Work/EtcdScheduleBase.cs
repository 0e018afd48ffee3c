namespace Etcd.Client.Hosting;

/// <summary>
/// <see cref="IEtcdSchedule"/> as a class, for NSubstitute: with Castle.Core 5.2, it cannot stub an interface's methods that have a default.
/// </summary>
public abstract class EtcdScheduleBase : IEtcdSchedule
{
    /// <inheritdoc/>
    public abstract string Name { get; }

    /// <inheritdoc/>
    public abstract ValueTask<EtcdScheduleStatus?> GetStatusAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask TriggerAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdScheduleChange> PauseAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdScheduleChange> ResumeAsync(CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdScheduleChange> CancelRunAsync(DateTimeOffset? occurrence = null, CancellationToken cancellationToken = default);
}
