namespace Etcd.Client;

/// <summary>The response to pausing or resuming a schedule, or to cancelling its runs.</summary>
public sealed class EtcdScheduleChange
{
    /// <summary>
    /// After a cancellation, the runs that were asked to stop or will not be repeated. After a pause or a resume, the runs in
    /// progress, which continue.
    /// </summary>
    public IReadOnlyList<EtcdScheduleRun> Runs { get; init; } = [];

    /// <summary>The instances that ignore the request, because they run version 0.2.0.</summary>
    public IReadOnlyList<string> IgnoredBy { get; init; } = [];
}
