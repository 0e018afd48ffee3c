using Grpc.Core;

namespace Etcd.Protocol.Errors;

/// <summary>
/// Ends a request with an error from the table. As an <see cref="RpcException"/>, it already carries the status of the call, so no layer in between
/// has to catch and convert it.
/// </summary>
/// <param name="error">The error.</param>
internal sealed class EtcdErrorException(EtcdError error) : RpcException(error.ToStatus(), error.Text)
{
    /// <summary>The error.</summary>
    public EtcdError Error { get; } = error;
}
