using System.Threading.Channels;
using Etcd.Browser.SignIn;
using Etcd.Browser.Stores;
using Etcd.Client;

namespace Etcd.Browser.Keys;

/// <summary>Changes that belong to one revision.</summary>
public readonly record struct Change(long Revision, IReadOnlyList<EtcdWatchEvent> Events);

/// <summary>
/// Delivers a store's changes to a page, a few times a second. If the store changes faster than anyone can read, the page is told to
/// reload instead of getting each change. That costs the same however much is written.
/// </summary>
internal sealed class ChangeFeed(IEtcdClient client, KeyRanges readable, SessionToken? token = null)
{
    private const int EventsMax = 500;
    private const int BytesMax = 4 * 1024 * 1024;

    // etcd's --max-txn-ops allows 128.
    private const int RangesPerCheck = 100;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan BusyPause = TimeSpan.FromSeconds(2);

    /// <summary>Runs until it is cancelled.</summary>
    /// <param name="seen">The revision that the page shows.</param>
    /// <param name="take">Receives the changes, in order.</param>
    /// <param name="reload">Reloads what the page shows, and returns its revision.</param>
    /// <param name="cancellationToken">Stops the feed.</param>
    /// <exception cref="EtcdAuthException">The user may no longer read the keys.</exception>
    public async Task RunAsync(long seen, Func<IReadOnlyList<Change>, Task> take, Func<Task<long>> reload, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await FollowAsync(seen + 1, take, cancellationToken);
                await Task.Delay(BusyPause, cancellationToken);
            }
            catch (EtcdException e) when (e is EtcdCompactedException or EtcdClusterChangedException)
            {
                // The missed changes are no longer available.
            }
            catch (EtcdAuthException) when (token?.Problem is not null)
            {
                // The page may hold an unsaved edit. The layout shows the problem, and keeps trying to renew the token.
                while (token.Problem is not null)
                    await Task.Delay(BusyPause, cancellationToken);
            }

            seen = await reload();
        }
    }

    /// <summary>Passes changes on until there are too many.</summary>
    private async Task FollowAsync(long start, Func<IReadOnlyList<Change>, Task> take, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var changes = Channel.CreateBounded<Change>(EventsMax);
        Task[] watches = [.. readable.Ranges.Select(range => WatchAsync(range, start, changes.Writer, stop.Token))];
        try
        {
            using var timer = new PeriodicTimer(Tick);
            while (await timer.WaitForNextTickAsync(cancellationToken))
            {
                var some = new List<Change>();
                int events = 0;
                while (events < EventsMax && changes.Reader.TryRead(out Change change))
                {
                    some.Add(change);
                    events += change.Events.Count;
                }

                if (events >= EventsMax)
                    return;

                if (some.Count > 0)
                {
                    await CheckAccessAsync(cancellationToken);
                    await take([.. some.OrderBy(static c => c.Revision)]);
                }

                if (watches.FirstOrDefault(static w => w.IsFaulted) is { } failed)
                    await failed;
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(watches).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// etcd authorizes a watch only when it is created. This check follows the receipt of changes, so nothing that was written after the
    /// user lost access reaches the page.
    /// </summary>
    private async Task CheckAccessAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                // Permissions are checked for both branches, but Else never runs, so nothing is read.
                foreach (EtcdRange[] ranges in readable.Ranges.Chunk(RangesPerCheck))
                    await client.Kv.CommitAsync(new EtcdTxn().Else([.. ranges.Select(static r => EtcdOp.Get(r))]), null, cancellationToken);

                return;
            }
            catch (EtcdException e) when (e.IsTransient || e is EtcdTimeoutException)
            {
                // An outage must not close a page that may hold an unsaved edit.
                await Task.Delay(BusyPause, cancellationToken);
            }
        }
    }

    private async Task WatchAsync(EtcdRange range, long start, ChannelWriter<Change> changes, CancellationToken cancellationToken)
    {
        var options = new EtcdWatchOptions { StartRevision = start, BufferEvents = EventsMax, BufferBytes = BytesMax };
        await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(range, options, cancellationToken))
            await changes.WriteAsync(new(batch.Revision, batch.Events), cancellationToken);
    }
}
