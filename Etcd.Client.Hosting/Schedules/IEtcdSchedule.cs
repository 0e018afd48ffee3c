namespace Etcd.Client.Hosting;

/// <summary>Shows and triggers a schedule. Registered as a keyed service, with the schedule's name as key. Safe for concurrent use.</summary>
public interface IEtcdSchedule
{
    /// <summary>The schedule's name.</summary>
    string Name { get; }

    /// <summary>Reads the last, current and next runs of all instances; null until the first instance has taken part.</summary>
    ValueTask<EtcdScheduleStatus?> GetStatusAsync(CancellationToken cancellationToken = default);

    /// <summary>Requests an extra run on any instance; see <see cref="EtcdWorkExtensions.TriggerScheduleAsync"/>.</summary>
    /// <exception cref="InvalidOperationException">No instance has taken part yet.</exception>
    ValueTask TriggerAsync(CancellationToken cancellationToken = default);
}
