namespace Etcd.Client;

/// <summary>The response to pausing or resuming a schedule, or to cancelling its runs.</summary>
public sealed class EtcdScheduleChange
{
    /// <summary>
    /// After a cancellation, the runs that were asked to stop or will not be repeated. After a pause or a resume, the runs in
    /// progress, which continue.
    /// </summary>
    public IReadOnlyList<EtcdScheduleRun> Runs { get; init; } = [];
}
