using Etcd.Client;
using Etcd.Protocol.Historypb;
using Grpc.Core;

namespace Etcd.Browser.Times;

/// <summary>Asks a store which revision was the newest at a time. Only this project's server remembers that.</summary>
internal sealed class RevisionClock(EtcdClient client)
{
    private readonly History.HistoryClient _history = new(client.CreateCallInvoker());

    /// <summary>The oldest time that the store knows; null if it knows none.</summary>
    public async Task<DateTimeOffset?> FindOldestAsync(CancellationToken cancellationToken) =>
        await AskAsync(0, cancellationToken) is { OldestTime: > 0 and var oldest } ? DateTimeOffset.FromUnixTimeSeconds(oldest) : null;

    /// <summary>Asks for the revision at the start of a second of Unix time; 0 for now.</summary>
    /// <returns>The response; null if the store does not record times.</returns>
    public async Task<RevisionAtResponse?> AskAsync(long second, CancellationToken cancellationToken)
    {
        try
        {
            return await _history.RevisionAtAsync(new() { Time = second }, cancellationToken: cancellationToken);
        }
        catch (EtcdException e) when (e.Code == StatusCode.Unimplemented)
        {
            return null;
        }
    }
}
