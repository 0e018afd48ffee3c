namespace Etcd.Server.Admission.Calls;

/// <summary>The error codes of HTTP/2's RST_STREAM (RFC 9113, section 7), from which gRPC clients derive a status.</summary>
internal enum ResetCode
{
    /// <summary>Reported as Internal.</summary>
    InternalError = 2,

    /// <summary>Reported as Unavailable, so clients resume their streams. They also repeat a unary call on it.</summary>
    RefusedStream = 7,

    /// <summary>Reported as DeadlineExceeded once the deadline has passed. Before that it is Canceled, on which etcd's client gives up a watch.</summary>
    Cancel = 8,
}
