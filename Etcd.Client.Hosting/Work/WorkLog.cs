using Microsoft.Extensions.Logging;

namespace Etcd.Client.Hosting;

/// <summary>
/// Log messages of partitions and schedules. Event ids: 130-139 both (from 137 also elections), 140-149 partitions, 150-159 schedules, 160 names.
/// </summary>
internal static partial class WorkLog
{
    [LoggerMessage(EventId = 130, Message = "This instance cannot take part in {Group}; retrying: {Reason}")]
    public static partial void Hindered(ILogger log, LogLevel level, string group, string reason, Exception? error);

    [LoggerMessage(131, LogLevel.Information, "This instance takes part in {Group} again.")]
    public static partial void TakesPartAgain(ILogger log, string group);

    [LoggerMessage(132, LogLevel.Warning, "Failed to renew the lease for {Group}, which may be lost in {Remaining}; stopping its work.")]
    public static partial void CutOff(ILogger log, string group, TimeSpan remaining);

    [LoggerMessage(133, LogLevel.Warning, "Lost {Count} claims in {Group}, such as {Work}, while their work was running; "
        + "cancelling it. Another instance may have taken over.")]
    public static partial void Lost(ILogger log, int count, string group, string work);

    [LoggerMessage(134, LogLevel.Error, "The code of {Work} has not stopped within {Timeout} of its cancellation. "
        + "This instance keeps the claim while it can, and waits.")]
    public static partial void StopsSlowly(ILogger log, string work, TimeSpan timeout);

    [LoggerMessage(135, LogLevel.Error, "A cancellation callback of {Work} failed.")]
    public static partial void CallbackFailed(ILogger log, string work, Exception error);

    [LoggerMessage(136, LogLevel.Warning, "The watch of {Group} has not delivered a known change within {Timeout}; reading its keys again.")]
    public static partial void WatchStalled(ILogger log, string group, TimeSpan timeout);

    [LoggerMessage(137, LogLevel.Error, "Name clash in {Group}: {Clash}")]
    public static partial void Clash(ILogger log, string group, string clash);

    [LoggerMessage(138, LogLevel.Warning, "This instance takes no part in {Group} until the application has started. "
        + "If its startup waits for that work, set StartupWait to zero.")]
    public static partial void WaitsForStartup(ILogger log, string group);

    [LoggerMessage(139, LogLevel.Warning, "The application has not started yet, but joins {Group} in case its startup waits for that. "
        + "Set StartupWait to zero if it does, or to infinite if not.")]
    public static partial void JoinsDuringStartup(ILogger log, string group);

    [LoggerMessage(140, LogLevel.Information, "This instance owns {Owned} of the {Count} partitions of '{Group}', which has {Instances} instances.")]
    public static partial void Owns(ILogger log, int owned, int count, string group, int instances);

    [LoggerMessage(141, LogLevel.Error, "Service {Service} of {Work} failed.")]
    public static partial void ServiceFailed(ILogger log, string service, string work, Exception error);

    [LoggerMessage(142, LogLevel.Warning, "Giving up {Work} after {Failures} failures in a row, so that another instance can try.")]
    public static partial void GivesUp(ILogger log, string work, int failures);

    [LoggerMessage(143, LogLevel.Warning, "Took {Count} partitions of '{Group}' beyond this instance's share, "
        + "because no other instance claimed them.")]
    public static partial void Adopted(ILogger log, int count, string group);

    [LoggerMessage(150, LogLevel.Information, "Starting {Work} with fencing revision {Revision}.")]
    public static partial void RunStarts(ILogger log, string work, long revision);

    [LoggerMessage(EventId = 151, Message = "The job of {Work} ended after {Duration}: {Result}.")]
    public static partial void RunEnded(ILogger log, LogLevel level, string work, TimeSpan duration, EtcdRunResult result, Exception? error);

    [LoggerMessage(152, LogLevel.Error, "The run of '{Schedule}' for {Occurrence:u} on {Instance} ended without a result: "
        + "that instance crashed or lost its claim, or the store was restored.")]
    public static partial void RunCrashed(ILogger log, string schedule, DateTimeOffset occurrence, string instance);

    [LoggerMessage(153, LogLevel.Warning, "Skipped the occurrences of '{Schedule}' from {First:u} to {Last:u}: {Reason}.")]
    public static partial void Skipped(ILogger log, string schedule, DateTimeOffset first, DateTimeOffset last, string reason);

    [LoggerMessage(154, LogLevel.Warning, "Schedule '{Schedule}': {Concern}")]
    public static partial void Concern(ILogger log, string schedule, string concern);
}
