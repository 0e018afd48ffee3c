using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>Log messages of the listeners. Event ids 9100 to 9119.</summary>
internal static partial class ListenerLogMessages
{
    [LoggerMessage(9100, LogLevel.Warning, "failed to accept connections; retrying")]
    public static partial void AcceptFailed(ILogger logger, string address, string error);

    [LoggerMessage(
        9104,
        LogLevel.Warning,
        "reached the maximum number of client connections for the limit of open files; "
        + "new ones are refused until others are closed. Raise the limit (ulimit -n)")]
    public static partial void LimitReached(ILogger logger, int connections, int? fileLimit);

    /// <summary>The text is etcd's: operators search for it.</summary>
    [LoggerMessage(9102, LogLevel.Warning, "rejected connection on client endpoint")]
    public static partial void Rejected(ILogger logger, string remoteAddr, string serverName, string error);

    /// <summary>The text is etcd's: operators search for it.</summary>
    [LoggerMessage(9103, LogLevel.Warning, "rejected connection on peer endpoint")]
    public static partial void PeerRejected(ILogger logger, string remoteAddr, string serverName, string error);

    [LoggerMessage(9117, LogLevel.Warning, "failed to listen on the IPv6 loopback address; clients of localhost may reach another program")]
    public static partial void IPv6LoopbackTaken(ILogger logger, string address, string error);

    [LoggerMessage(9101, LogLevel.Debug, "connection on {Endpoint} failed before its protocol was known")]
    public static partial void ConnectionFailed(ILogger logger, string endpoint, Exception failure);

    [LoggerMessage(
        9105,
        LogLevel.Warning,
        "this version of Kestrel is not known; if it still has the fault of dotnet/aspnetcore issue 53736, a response that follows a long one can be lost")]
    public static partial void KestrelUnknown(ILogger logger, string error);

    [LoggerMessage(9106, LogLevel.Warning, "this version of Kestrel is not known; the thread pool serves all calls, which takes more CPU time under light load")]
    public static partial void CallsStayOnPool(ILogger logger, string error);
}
