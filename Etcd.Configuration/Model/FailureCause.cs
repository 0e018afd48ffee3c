using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using System.Reflection;
using Grpc.Core;

namespace Etcd.Configuration;

/// <summary>
/// Describes an exception of the application's code for logs, health checks and reports. Its message may quote a secret, as those of
/// <see cref="FormatException"/> and of vault clients do. So this uses only type names, names of enum members and HTTP status codes.
/// </summary>
internal static class FailureCause
{
    private const int DepthMax = 4;

    // The clients of Azure, AWS, Google and HashiCorp share no exception type.
    private static readonly string[] StatusProperties = ["Status", "StatusCode", "HttpStatusCode"];

    /// <summary>For example, <c>System.AggregateException, caused by Azure.RequestFailedException (status 403)</c>.</summary>
    public static string Of(Exception failure) => string.Join(
        ", caused by ", ChainOf(failure).Take(DepthMax).Select(static e => CodeOf(e) is { } code ? $"{e.GetType()} ({code})" : $"{e.GetType()}"));

    private static IEnumerable<Exception> ChainOf(Exception failure)
    {
        for (Exception? e = failure; e is not null; e = e.InnerException)
            yield return e;
    }

    private static string? CodeOf(Exception e) => e switch
    {
        HttpRequestException http => Describe(http.StatusCode) ?? (http.HttpRequestError == HttpRequestError.Unknown ? null : Describe(http.HttpRequestError)),
        SocketException socket => Describe(socket.SocketErrorCode),
        RpcException rpc => Describe(rpc.StatusCode),
        _ => StatusProperties.Select(name => Describe(Read(e, name))).FirstOrDefault(static code => code is not null),
    };

    private static string? Describe(object? code) => code switch
    {
        HttpStatusCode status => Describe((int)status),
        int status and >= 100 and < 600 => $"status {status}",
        Enum member => Enum.GetName(member.GetType(), member),
        _ => null,
    };

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "Without the property, the exception is described by its type.")]
    private static object? Read(Exception e, string property)
    {
        try
        {
            return e.GetType().GetProperty(property)?.GetValue(e);
        }
        catch (Exception unreadable) when (unreadable is TargetInvocationException or AmbiguousMatchException or ArgumentException)
        {
            return null;
        }
    }
}
