using Etcd.Client;
using Etcd.CommandLine;
using Etcd.Protocol.Errors;
using Grpc.Core;

namespace Etcd.Ctl.Connection;

/// <summary>Formats failures with etcdctl's error texts.</summary>
internal static class ErrorMessages
{
    /// <summary>Converts a failed request to the exception that ends the command.</summary>
    /// <param name="failure">The failure.</param>
    /// <param name="exitCode">The exit code of this command.</param>
    /// <param name="wrap">Formats a message around the error text, as etcdctl does for some commands.</param>
    public static CommandFailedException Of(EtcdException failure, int exitCode = ExitCodes.Error, Func<string, string>? wrap = null)
    {
        string text = TextOf(failure);
        // etcdctl signs in before it sends anything else, so this is never about the command.
        return failure.ErrorId == EtcdErrorId.AuthFailed
            ? new CommandFailedException(ExitCodes.BadConnection, text, failure)
            : new CommandFailedException(exitCode, wrap is null ? text : wrap(text), failure);
    }

    /// <summary>Converts a failure that the command did not handle itself; returns null if it is a bug in the program.</summary>
    public static CommandFailedException? Explain(Exception exception) => exception switch
    {
        EtcdException failure => Of(failure),
        IOException or UnauthorizedAccessException => new CommandFailedException(ExitCodes.Io, exception.Message, exception),
        _ => null,
    };

    /// <summary>The failure as etcd's Go client reports it.</summary>
    public static string TextOf(EtcdException failure) =>
        failure.ErrorId is not null && ServerStatusOf(failure) is { } answer ? answer.Detail + LimitOf(failure)
        : IsReportedAsTimeout(failure) ? "context deadline exceeded" + LimitOf(failure)
        : StatusTextOf(failure);

    /// <summary>The client's message, but etcd's text for a denial, whose message differs with each key.</summary>
    public static string MessageOf(EtcdException failure) => failure.ErrorId == EtcdErrorId.PermissionDenied ? TextOf(failure) : failure.Message;

    /// <summary>The failure as Go prints a gRPC status.</summary>
    public static string StatusTextOf(EtcdException failure)
    {
        // gRPC's text for a lost connection names .NET classes. The client's text is plain, except for the names of its options.
        (StatusCode code, string detail) = ServerStatusOf(failure) is { } answer
            ? (answer.StatusCode, answer.Detail)
            : (failure.Code, InFlags(failure.Message));
        return $"rpc error: code = {(code == StatusCode.Cancelled ? "Canceled" : code.ToString())} desc = {detail}";
    }

    // Only limits that a flag of this server turns on. Otherwise the text is exactly etcd's, which scripts may compare.
    private static string LimitOf(EtcdException failure) =>
        failure.Limit is { } limit && (limit == "reserve" || limit.StartsWith("user_", StringComparison.Ordinal)) ? $" (limit: {limit})" : "";

    private static string InFlags(string message) => message
        .Replace("EtcdTlsOptions.CaFile or CaData", "the file of --cacert or in --cacert-data", StringComparison.Ordinal)
        .Replace(" If the certificate has another name, set EtcdTlsOptions.ServerName.", "", StringComparison.Ordinal);

    // A retryable failure was retried until the command's time ran out, so it is reported as a timeout.
    private static bool IsReportedAsTimeout(EtcdException failure) =>
        failure is EtcdTimeoutException or EtcdUnavailableException { IsTransient: true, OutcomeUnknown: false };

    /// <summary>The status that the member returned; null if the call got no response.</summary>
    private static Status? ServerStatusOf(EtcdException failure) =>
        failure.InnerException is RpcException { Status: { DebugException: null } status } && (failure.ErrorId is not null || status.StatusCode != StatusCode.DeadlineExceeded)
            ? status
            : null;
}
