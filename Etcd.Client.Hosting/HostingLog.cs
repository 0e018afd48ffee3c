using Microsoft.Extensions.Logging;

namespace Etcd.Client.Hosting;

/// <summary>Log messages of elections and service discovery. Event ids: 100-119 elections, 120-129 discovery.</summary>
internal static partial class HostingLog
{
    [LoggerMessage(100, LogLevel.Information, "This instance leads '{Election}' with fencing revision {Revision}; starting its services.")]
    public static partial void Leads(ILogger log, string election, long revision);

    [LoggerMessage(101, LogLevel.Information, "This instance no longer leads '{Election}'; its services have stopped.")]
    public static partial void HasLed(ILogger log, string election);

    [LoggerMessage(102, LogLevel.Warning, "Failed to renew the leadership of '{Election}', which may be lost in {Remaining}; stopping its services.")]
    public static partial void MayBeLost(ILogger log, string election, TimeSpan remaining);

    [LoggerMessage(103, LogLevel.Critical, "Services of '{Election}' are still running after the leadership was lost, and another instance may lead. This instance does not campaign again until they have stopped.")]
    public static partial void StoppedTooLate(ILogger log, string election);

    [LoggerMessage(104, LogLevel.Error, "Service {Service} of '{Election}' failed; resigning.")]
    public static partial void ServiceFailed(ILogger log, string service, string election, Exception error);

    [LoggerMessage(105, LogLevel.Warning, "The campaign for '{Election}' failed; retrying every {Delay}.")]
    public static partial void CandidacyFailed(ILogger log, string election, TimeSpan delay, Exception error);

    [LoggerMessage(106, LogLevel.Error, "Service {Service} of '{Election}' failed while stopping.")]
    public static partial void StopFailed(ILogger log, string service, string election, Exception error);

    [LoggerMessage(107, LogLevel.Warning, "Cannot take part in the election '{Election}', because etcd does not respond; retrying: {Reason}")]
    public static partial void CutOff(ILogger log, string election, string reason);

    [LoggerMessage(108, LogLevel.Information, "Taking part in the election '{Election}' again.")]
    public static partial void TakesPartAgain(ILogger log, string election);

    [LoggerMessage(109, LogLevel.Debug, "Another attempt to take part in the election '{Election}' failed: {Reason}")]
    public static partial void FailedAgain(ILogger log, string election, string reason);

    [LoggerMessage(110, LogLevel.Error, "Services of '{Election}' have not stopped within {Timeout}: {Services}. While this instance waits for them, no instance may do the leader's work.")]
    public static partial void StopsSlowly(ILogger log, string election, TimeSpan timeout, string services);

    [LoggerMessage(111, LogLevel.Warning, "Service {Service} of '{Election}' has not started within {Time}, and the services after it are waiting.")]
    public static partial void StartsSlowly(ILogger log, string service, string election, TimeSpan time);

    [LoggerMessage(112, LogLevel.Warning, "Cannot detect other services in the election '{Election}' without permission to read and write the prefix {Prefix}.")]
    public static partial void CannotDetectClash(ILogger log, string election, string prefix);

    [LoggerMessage(120, LogLevel.Warning, "Failed to watch the endpoints of '{Service}'; keeping the known ones and retrying: {Reason}")]
    public static partial void DiscoveryFailed(ILogger log, EtcdKey service, string reason);

    [LoggerMessage(121, LogLevel.Information, "Watching the endpoints of '{Service}' again.")]
    public static partial void DiscoveryIsBack(ILogger log, EtcdKey service);

    [LoggerMessage(122, LogLevel.Debug, "Another attempt to watch the endpoints of '{Service}' failed: {Reason}")]
    public static partial void DiscoveryFailedAgain(ILogger log, EtcdKey service, string reason);

    [LoggerMessage(123, LogLevel.Information, "Registered this instance of '{Service}' at {Addresses}.")]
    public static partial void Registered(ILogger log, EtcdKey service, string[] addresses);

    [LoggerMessage(EventId = 124, Message = "This instance of '{Service}' is not registered; retrying: {Reason}")]
    public static partial void NotRegistered(ILogger log, LogLevel level, EtcdKey service, string reason);

    [LoggerMessage(125, LogLevel.Warning, "Cannot register '{Service}': no web server listens on a TCP port. Set Addresses in its options.")]
    public static partial void NothingToRegister(ILogger log, string service);

    [LoggerMessage(126, LogLevel.Warning, "Cannot watch this instance's registration of '{Service}', so it would not return after a delete: {Reason}")]
    public static partial void RegistrationNotWatched(ILogger log, EtcdKey service, string reason);

    [LoggerMessage(127, LogLevel.Warning, "etcd did not return the endpoints of '{Service}' within {Timeout}; continuing without them.")]
    public static partial void DiscoveryTimedOut(ILogger log, EtcdKey service, TimeSpan timeout);

    [LoggerMessage(128, LogLevel.Warning, "'{Service}' has endpoints, but none with the name and scheme of {Query}.")]
    public static partial void NoSuitableEndpoint(ILogger log, EtcdKey service, string query);
}
