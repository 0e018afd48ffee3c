using Etcd.Protocol.Oncepb;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>One of etcd's writes, and its retryable counterpart in once.proto.</summary>
/// <param name="Plain">etcd's method.</param>
/// <param name="Wrap">Creates the retryable request, without id and position.</param>
/// <param name="Unwrap">Extracts etcd's response; null if it is missing.</param>
internal sealed record WriteMethod<TRequest, TResponse>(
    Rpc<TRequest, TResponse> Plain, Func<TRequest, WriteRequest> Wrap, Func<WriteResponse, TResponse?> Unwrap)
    where TRequest : class
    where TResponse : class
{
    public Method<WriteRequest, WriteResponse> Retryable { get; } =
        Rpc.Create(MethodType.Unary, "oncepb.KV", Plain.Method.Name, WriteRequest.Parser, WriteResponse.Parser);
}
