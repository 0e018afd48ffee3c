using Grpc.Core;

namespace Etcd.Protocol.Errors;

/// <summary>An entry of the error table; see <see cref="EtcdErrors"/>.</summary>
/// <param name="Id">Identifies the error within this process.</param>
/// <param name="Code">The status code in etcd's table, which clients report.</param>
/// <param name="Text">The exact text on the wire.</param>
public sealed record EtcdError(EtcdErrorId Id, StatusCode Code, string Text)
{
    /// <summary>
    /// The status code that a server sends. It differs from <see cref="Code"/> for two errors: etcd sends them as Unknown, and its Go client looks up
    /// the real code by the text. Other clients depend on the code that is sent.
    /// </summary>
    public StatusCode WireCode { get; init; } = Code;

    /// <summary>The error as Go prints a gRPC status. It is the cancel reason of watches that auth refuses.</summary>
    public string StatusText => $"rpc error: code = {GoName(WireCode)} desc = {Text}";

    /// <summary>Converts the error to the status of a call.</summary>
    public Status ToStatus() => new(WireCode, Text);

    /// <summary>Creates an exception that ends a gRPC call with this error.</summary>
    public RpcException ToRpcException() => new(ToStatus());

    /// <summary>Creates the exception to throw below the API layer.</summary>
    internal EtcdErrorException ToException() => new(this);

    private static string GoName(StatusCode code) => code switch
    {
        StatusCode.Cancelled => "Canceled",
        _ => code.ToString(),
    };
}
