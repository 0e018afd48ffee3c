using System.Runtime.CompilerServices;

namespace Etcd.Client;

/// <summary>
/// A leader election. The candidate that has waited longest leads until its leadership ends, then the next one does. Compatible with
/// concurrency.Election of etcd's Go client and with <c>etcdctl elect</c> of the same name. Safe for concurrent use.
/// </summary>
/// <remarks>
/// A candidate's key is <c>name/</c> followed by the lease id in hexadecimal; its value is the candidate's proclamation. Leadership always rests on a
/// session, which renews its lease.
/// </remarks>
/// <example>
/// <code>
/// await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(10));
/// var election = new EtcdElection(session, "elections/scheduler");
/// await using EtcdLeadership leadership = await election.CampaignAsync("host-1");
/// await LeadAsync(leadership.LostToken);
/// </code>
/// </example>
public sealed class EtcdElection
{
    private static readonly EtcdRangeOptions Oldest = new()
    {
        SortBy = EtcdSortBy.CreateRevision,
        Order = EtcdSortOrder.Ascending,
        Limit = 1,
    };

    private static readonly EtcdWatchOptions Candidates = new() { OnCompaction = EtcdCompactionPolicy.ListAgain };

    private readonly EtcdSession _session;
    private readonly EtcdKey _name;
    private readonly EtcdKey _key;
    private readonly WaitQueue _waitQueue;

    /// <summary>Creates a handle to an election. Sends no request.</summary>
    /// <param name="session">The candidate's session. When it ends, so does the leadership.</param>
    /// <param name="name">The election's name, in the namespace of the session's client.</param>
    public EtcdElection(EtcdSession session, EtcdKey name)
    {
        ArgumentNullException.ThrowIfNull(session);
        _session = session;
        _name = name;
        _key = EtcdMutex.KeyOf(session, name);
        _waitQueue = new WaitQueue(session.Client, name.Append("/"));
    }

    /// <summary>Gets the leader's key and proclamation; null if there is no leader.</summary>
    public static async ValueTask<EtcdKeyValue?> GetLeaderAsync(IEtcdClient client, EtcdKey name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        EtcdRangeResult oldest = await client.Kv.GetRangeAsync(RangeOf(name), Oldest, cancellationToken).ConfigureAwait(false);
        return oldest.Items.Count == 0 ? null : oldest.Items[0];
    }

    /// <summary>
    /// Yields the current leader, then every new leader and every new proclamation. Waits while there is no leader. A slow reader still gets every
    /// change, unless the history was compacted meanwhile.
    /// </summary>
    /// <example>
    /// <code>
    /// await foreach (EtcdKeyValue leader in EtcdElection.ObserveAsync(client, "elections/scheduler", stopping))
    ///     Console.WriteLine($"{leader.Value} leads");
    /// </code>
    /// </example>
    public static async IAsyncEnumerable<EtcdKeyValue> ObserveAsync(
        IEtcdClient client, EtcdKey name, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        var candidates = new Dictionary<EtcdKey, EtcdKeyValue>();
        long told = 0;
        await foreach (EtcdWatchBatch batch in client.Watch.GetThenWatchAsync(RangeOf(name), Candidates, cancellationToken).ConfigureAwait(false))
        {
            Apply(batch, candidates);
            if (batch.Kind == EtcdWatchBatchKind.Snapshot && !batch.EndsSnapshot)
                continue;
            EtcdKeyValue? leader = candidates.Values.MinBy(candidate => candidate.CreateRevision);
            if (leader is null || leader.ModRevision == told)
                continue;
            told = leader.ModRevision;
            yield return leader;
        }
    }

    /// <summary>Waits until this candidate is elected.</summary>
    /// <param name="value">What the candidate proclaims, such as its address.</param>
    /// <param name="cancellationToken">Cancels the wait and withdraws the candidacy.</param>
    /// <returns>The leadership. It lasts until it is disposed of, or its key or session is lost.</returns>
    /// <exception cref="EtcdSessionLostException">The session was lost before the election was won.</exception>
    public ValueTask<EtcdLeadership> CampaignAsync(EtcdValue value, CancellationToken cancellationToken = default) =>
        SessionCalls.RunAsync(_session, token => RunAsync(value, token), cancellationToken);

    /// <summary>Gets the leader's key and proclamation; null if there is no leader.</summary>
    public ValueTask<EtcdKeyValue?> GetLeaderAsync(CancellationToken cancellationToken = default) =>
        GetLeaderAsync(_session.Client, _name, cancellationToken);

    /// <summary>Yields the current leader and every later change; see <see cref="ObserveAsync(IEtcdClient, EtcdKey, CancellationToken)"/>.</summary>
    public IAsyncEnumerable<EtcdKeyValue> ObserveAsync(CancellationToken cancellationToken = default) =>
        ObserveAsync(_session.Client, _name, cancellationToken);

    private static EtcdRange RangeOf(EtcdKey name) => EtcdRange.Prefix(name.Append("/"));

    private static void Apply(EtcdWatchBatch batch, Dictionary<EtcdKey, EtcdKeyValue> candidates)
    {
        if (batch.StartsSnapshot)
            candidates.Clear();
        foreach (EtcdWatchEvent change in batch.Events)
        {
            if (change.Type == EtcdEventType.Put)
                candidates[change.Key] = change.KeyValue;
            else
                candidates.Remove(change.Key);
        }
    }

    private async ValueTask<EtcdLeadership> RunAsync(EtcdValue value, CancellationToken cancellation)
    {
        var own = new WaitQueueKey(_session, _key, await _session.EnterAsync(_key, cancellation).ConfigureAwait(false));
        try
        {
            CreateKeyResult look = await own.CreateAsync(EtcdCompare.NotExists(_key), value, _waitQueue.Count(), cancellation).ConfigureAwait(false);
            var leadership = new EtcdLeadership(new LeaderKey(_session, own, look.Found?.ModRevision ?? own.Revision));
            if (look.Found is { } found && found.Value != value)
                await leadership.ProclaimAsync(value, cancellation).ConfigureAwait(false);
            if (!_waitQueue.CountProvesFront(look.Others, _key))
                await own.WaitAsync(_waitQueue, cancellation).ConfigureAwait(false);
            own.MonitorAsHolder(_waitQueue);
            return leadership;
        }
        catch
        {
            await own.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
