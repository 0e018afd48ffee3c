using Etcd.Client;
using Etcd.CommandLine;
using Etcd.Protocol.Errors;
using Grpc.Core;

namespace Etcd.Ctl.Connection;

/// <summary>Says in the words of etcdctl what has failed.</summary>
internal static class Failures
{
    /// <summary>Makes the end of a command of a failed request.</summary>
    /// <param name="failure">The failure.</param>
    /// <param name="exitCode">The exit code of this command.</param>
    /// <param name="wrap">Puts the text into a sentence: etcdctl does so for some commands.</param>
    public static CommandFailedException Of(EtcdException failure, int exitCode = ExitCodes.Error, Func<string, string>? wrap = null)
    {
        string text = TextOf(failure);
        // etcdctl signs in before it sends anything else, so this is never about the command.
        return failure.ErrorId == EtcdErrorId.AuthFailed
            ? new CommandFailedException(ExitCodes.BadConnection, text, failure)
            : new CommandFailedException(exitCode, wrap is null ? text : wrap(text), failure);
    }

    /// <summary>How a failure ends a command that says nothing about it itself; null for a fault of the program.</summary>
    public static CommandFailedException? Explain(Exception exception) => exception switch
    {
        EtcdException failure => Of(failure),
        IOException or UnauthorizedAccessException => new CommandFailedException(ExitCodes.Io, exception.Message, exception),
        _ => null,
    };

    /// <summary>The failure as etcd's Go client reports it.</summary>
    public static string TextOf(EtcdException failure) =>
        failure.ErrorId is not null && AnswerOf(failure) is { } answer ? answer.Detail + LimitOf(failure)
        : EndsWithTheTime(failure) ? "context deadline exceeded" + LimitOf(failure)
        : StatusTextOf(failure);

    /// <summary>The client's message, but etcd's text for a denial, whose message differs with each key.</summary>
    public static string MessageOf(EtcdException failure) => failure.ErrorId == EtcdErrorId.PermissionDenied ? TextOf(failure) : failure.Message;

    /// <summary>The failure as Go prints a gRPC status.</summary>
    public static string StatusTextOf(EtcdException failure)
    {
        // What gRPC says of a lost connection names .NET's classes; the client says it in plain words, but for the names of its options.
        (StatusCode code, string detail) = AnswerOf(failure) is { } answer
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

    // What may be repeated was, as long as the command had time; only then the last failure counts.
    private static bool EndsWithTheTime(EtcdException failure) =>
        failure is EtcdTimeoutException or EtcdUnavailableException { IsTransient: true, OutcomeUnknown: false };

    /// <summary>What the member has said; null if the call got no answer.</summary>
    private static Status? AnswerOf(EtcdException failure) =>
        failure.InnerException is RpcException { Status: { DebugException: null } status } && (failure.ErrorId is not null || status.StatusCode != StatusCode.DeadlineExceeded)
            ? status
            : null;
}
