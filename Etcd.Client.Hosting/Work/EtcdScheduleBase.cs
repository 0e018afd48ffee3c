namespace Etcd.Client.Hosting;

/// <summary>
/// An abstract class that implements <see cref="IEtcdSchedule"/>, for mocking with NSubstitute. With Castle.Core 5.2,
/// NSubstitute cannot stub default interface methods.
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
