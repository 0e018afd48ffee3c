using System.Buffers;
using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Historypb;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>An etcd method with the client's metadata.</summary>
/// <param name="Method">The method.</param>
/// <param name="Operation">Its name in spans and metrics.</param>
/// <param name="Repeatable">Whether it may be resent even if the first attempt may have been carried out.</param>
internal sealed record Rpc<TRequest, TResponse>(Method<TRequest, TResponse> Method, string Operation, bool Repeatable)
    where TRequest : class
    where TResponse : class;

/// <summary>Creates methods for protobuf messages.</summary>
internal static class Rpc
{
    /// <summary>A method with one request and one response.</summary>
    public static Rpc<TRequest, TResponse> Unary<TRequest, TResponse>(
        string service, string method, MessageParser<TRequest> requests, MessageParser<TResponse> responses)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        Of(Create(MethodType.Unary, service, method, requests, responses));

    /// <summary>
    /// Adds the client's metadata to a method, based on its name. Generated gRPC clients bring their own method objects.
    /// </summary>
    public static Rpc<TRequest, TResponse> Of<TRequest, TResponse>(Method<TRequest, TResponse> method)
        where TRequest : class
        where TResponse : class =>
        new(method, OperationOf(method.Name), IsRepeatable(method.Name));

    public static Method<TRequest, TResponse> Create<TRequest, TResponse>(
        MethodType type, string service, string method, MessageParser<TRequest> requests, MessageParser<TResponse> responses)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        new(type, service.Contains('.', StringComparison.Ordinal) ? service : "etcdserverpb." + service, method, Marshal(requests), Marshal(responses));

    /// <summary>A method whose responses the client parses itself.</summary>
    /// <param name="type">The method type.</param>
    /// <param name="service">The service name.</param>
    /// <param name="method">The method name.</param>
    /// <param name="requests">Serializes requests.</param>
    /// <param name="read">Parses a response. The bytes are valid only during the call.</param>
    public static Method<TRequest, TResponse> Create<TRequest, TResponse>(
        MethodType type, string service, string method, MessageParser<TRequest> requests, Func<ReadOnlySequence<byte>, TResponse> read)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class =>
        new(type, "etcdserverpb." + service, method, Marshal(requests), Marshallers.Create<TResponse>(
            static (_, _) => throw new NotSupportedException("A client does not write responses."),
            context => read(context.PayloadAsReadOnlySequence())));

    /// <summary>The name of a method in spans and metrics: hash_kv for HashKV.</summary>
    public static string OperationOf(string method)
    {
        var name = new StringBuilder(method.Length + 4);
        for (int i = 0; i < method.Length; i++)
        {
            if (i > 0 && char.IsAsciiLetterUpper(method[i]) && !char.IsAsciiLetterUpper(method[i - 1]))
                name.Append('_');

            name.Append(char.ToLowerInvariant(method[i]));
        }

        return name.ToString();
    }

    /// <summary>
    /// Whether a method may be resent regardless of its request, as in clientv3. For some other methods that depends on the
    /// request; see <see cref="RpcMethods"/>.
    /// </summary>
    private static bool IsRepeatable(string method) => method
        is nameof(KV.KVClient.Range)
        or nameof(Lease.LeaseClient.LeaseRevoke) or nameof(Lease.LeaseClient.LeaseTimeToLive) or nameof(Lease.LeaseClient.LeaseLeases)
        or nameof(Cluster.ClusterClient.MemberList)
        or nameof(Maintenance.MaintenanceClient.Status) or nameof(Maintenance.MaintenanceClient.Hash) or nameof(Maintenance.MaintenanceClient.HashKV)
        or nameof(Auth.AuthClient.Authenticate) or nameof(Auth.AuthClient.AuthStatus)
        or nameof(Auth.AuthClient.UserGet) or nameof(Auth.AuthClient.UserList) or nameof(Auth.AuthClient.RoleGet) or nameof(Auth.AuthClient.RoleList)
        or nameof(History.HistoryClient.RevisionAt) or nameof(History.HistoryClient.ArchiveLineage);

    private static Marshaller<T> Marshal<T>(MessageParser<T> parser)
        where T : class, IMessage<T> =>
        Marshallers.Create<T>(
            static (message, context) =>
            {
                context.SetPayloadLength(message.CalculateSize());
                message.WriteTo(context.GetBufferWriter());
                context.Complete();
            },
            context => parser.ParseFrom(context.PayloadAsReadOnlySequence()));
}
