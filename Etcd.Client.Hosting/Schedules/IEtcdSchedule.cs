namespace Etcd.Client.Hosting;

/// <summary>Shows and controls a schedule. Registered as a keyed service, with the schedule's name as key. Safe for concurrent use.</summary>
public interface IEtcdSchedule
{
    /// <summary>The schedule's name.</summary>
    string Name { get; }

    /// <summary>Reads the last, current and next runs of all instances; null until the first instance has taken part.</summary>
    ValueTask<EtcdScheduleStatus?> GetStatusAsync(CancellationToken cancellationToken = default);

    /// <summary>Requests an extra run on any instance; see <see cref="EtcdWorkExtensions.TriggerScheduleAsync"/>.</summary>
    /// <exception cref="InvalidOperationException">No instance has taken part yet.</exception>
    ValueTask TriggerAsync(CancellationToken cancellationToken = default);

    /// <summary>Skips occurrences on all instances; see <see cref="EtcdWorkExtensions.PauseScheduleAsync"/>.</summary>
    /// <exception cref="InvalidOperationException">No instance has taken part yet.</exception>
    ValueTask<EtcdScheduleChange> PauseAsync(CancellationToken cancellationToken = default);

    /// <summary>Ends a pause; see <see cref="EtcdWorkExtensions.ResumeScheduleAsync"/>.</summary>
    /// <exception cref="InvalidOperationException">No instance has taken part yet.</exception>
    ValueTask<EtcdScheduleChange> ResumeAsync(CancellationToken cancellationToken = default);

    /// <summary>Cancels the run of an occurrence, or all runs; see <see cref="EtcdWorkExtensions.CancelScheduleRunAsync"/>.</summary>
    /// <exception cref="InvalidOperationException">No instance has taken part yet.</exception>
    ValueTask<EtcdScheduleChange> CancelRunAsync(DateTimeOffset? occurrence = null, CancellationToken cancellationToken = default);
}
