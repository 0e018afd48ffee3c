using Etcd.Client;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Browser.Stores;

/// <summary>
/// Names a lost quorum as the cause. A call would wait for its deadline, and then blame the last member that it has tried. The members'
/// metrics need neither a quorum nor a user.
/// </summary>
internal static class Quorum
{
    // It outlasts an election.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>Runs calls that need a quorum, and gives up early if there is none.</summary>
    /// <exception cref="EtcdException">The calls failed, or no member that responds has a leader.</exception>
    public static async Task<T> RunAsync<T>(EtcdClientOptions store, Func<CancellationToken, Task<T>> run, CancellationToken cancellationToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<T> calls = run(end.Token);
        while (!calls.IsCompleted)
        {
            await Task.WhenAny(calls, Task.Delay(Patience, cancellationToken));
            if (!HasAnswer(calls) && await FindLossAsync(store, cancellationToken) is { } loss && !HasAnswer(calls))
            {
                await end.CancelAsync();
                throw new EtcdException(loss);
            }
        }

        return await calls;
    }

    private static bool HasAnswer(Task calls) => calls.IsCompletedSuccessfully || calls.Exception?.InnerException is EtcdAuthException;

    private static async Task<string?> FindLossAsync(EtcdClientOptions store, CancellationToken cancellationToken)
    {
        EtcdClientOptions connection = Store.WithoutUser(store);
        connection.Timeout = Patience;
        double?[] hasLeader = await Task.WhenAll(connection.Endpoints.Select(
            async url => (await MetricsReader.ReadAsync(url, connection, cancellationToken)).Page?.Value("etcd_server_has_leader")));
        return hasLeader.Max() == 0
            ? "The cluster has no quorum: "
                + $"{hasLeader.Count(static one => one == 0)} of {hasLeader.Length} endpoints responded, and none has a leader. "
                + "Signing in works again once a majority of the members are running and connected."
            : null;
    }
}
