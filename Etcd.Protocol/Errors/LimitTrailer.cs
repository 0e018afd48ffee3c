namespace Etcd.Protocol.Errors;

/// <summary>The trailers in which this project's server explains why it has refused a call. etcd sends neither.</summary>
internal static class LimitTrailer
{
    /// <summary>Names the limit, as the label <c>reason</c> of <c>etcd_server_refusals_total</c> does.</summary>
    public const string Key = "etcd-limit";

    /// <summary>The milliseconds to wait before a retry, under gRPC's own name (gRFC A6). Absent if the member cannot tell.</summary>
    public const string RetryAfterKey = "grpc-retry-pushback-ms";

    /// <summary>The limit's name if the NOSPACE alarm has rejected the call.</summary>
    public const string Alarm = "alarm";

    private const string Infix = "; " + Key + ": ";

    /// <summary>Names the limit in the cancel reason of a watch, which has no trailers.</summary>
    public static string CancelReason(EtcdError error, string limit) => error.Text + Infix + limit;

    /// <summary>Splits a cancel reason into the error's text and the limit, if it names one.</summary>
    public static (string Text, string? Limit) SplitCancelReason(string reason) =>
        reason.Split(Infix, 2) is [var text, var limit] ? (text, limit) : (reason, null);
}
