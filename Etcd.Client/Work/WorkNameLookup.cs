using Etcd.Protocol.Errors;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// Looks up hosted work by its name. A client does not know its service, and a stored name may contain a literal <c>[service]</c>. So the
/// placeholder is taken literally, and is an error if that finds nothing.
/// </summary>
internal static class WorkNameLookup
{
    /// <param name="name">The name from the caller.</param>
    /// <param name="find">Gets the stored name. Returns null or false if there is no such work.</param>
    public static async ValueTask<T> FindAsync<T>(string name, Func<string, ValueTask<T>> find)
    {
        bool hasPlaceholder = WorkNames.HasPlaceholder(name);
        T found;
        try
        {
            found = await find(WorkNames.Unquote(name)).ConfigureAwait(false);
        }
        catch (EtcdException e) when (hasPlaceholder && e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            throw ErrorMapper.Make(Failure.Of(e) with { Message = $"{e.Message}. {Explain(name)}" });
        }

        return hasPlaceholder && found is null or false
            ? throw new EtcdException(new Failure { Message = Explain(name), Code = StatusCode.FailedPrecondition })
            : found;
    }

    private static string Explain(string name) =>
        $"'{name}' was not found: a lookup does not expand [service]. Write the service's name instead, or [[service]] for the literal text.";
}
