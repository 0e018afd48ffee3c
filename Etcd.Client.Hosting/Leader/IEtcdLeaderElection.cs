namespace Etcd.Client.Hosting;

/// <summary>
/// The state of an election as seen by this instance. Registered as a keyed service, with the election's name as key. Safe for concurrent use.
/// </summary>
/// <example>
/// <code>
/// builder.AddEtcdClient("etcd");
/// builder.Services.AddEtcdLeaderElection("elections/[service]/scheduler").AddHostedService&lt;Scheduler&gt;();
///
/// app.MapGet("/leader", async (IEtcdLeaderElection election) =>
///     election.IsLeader ? "this instance" : (await election.GetLeaderAsync())?.Value.ToString() ?? "nobody");
/// </code>
/// </example>
public interface IEtcdLeaderElection
{
    /// <summary>The election's name, with <c>[service]</c> replaced.</summary>
    string Name { get; }

    /// <summary>Whether this instance leads and its services are not being stopped.</summary>
    bool IsLeader { get; }

    /// <summary>This instance's leadership; null if it does not lead.</summary>
    EtcdLeadership? Leadership { get; }

    /// <summary>Gets the current leader's key and proclamation, whichever instance it is; null if there is no leader.</summary>
    ValueTask<EtcdKeyValue?> GetLeaderAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Yields the current leader and every later change; see <see cref="EtcdElection.ObserveAsync(IEtcdClient, EtcdKey, CancellationToken)"/>.
    /// </summary>
    IAsyncEnumerable<EtcdKeyValue> ObserveAsync(CancellationToken cancellationToken = default);
}
