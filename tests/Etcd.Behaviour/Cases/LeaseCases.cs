using Etcd.Protocol.Etcdserverpb;
using static Etcd.Behaviour.Cases.Requests;

namespace Etcd.Behaviour.Cases;

/// <summary>Leases.</summary>
internal static class LeaseCases
{
    // Seconds in which a few requests are answered by any machine, and which can be waited for.
    private const int Enough = 6;

    public static IReadOnlyList<Case> List { get; } =
    [
        new("lease ids and times to live", async caseRecorder =>
        {
            await caseRecorder.AskAsync(
                Grant(7), Grant(7), Grant(7, 5), Grant(8, -1), Grant(9, 0), Grant(10, 1), Grant(11, 2), Grant(12, 9_000_000_000), Grant(13, 9_000_000_001), Grant(7, 9_000_000_001), Grant(14, long.MaxValue),
                Grant(15, long.MinValue), Grant(-11), Grant(long.MaxValue), Grant(long.MinValue), Grant(0), Grant(0, -5), TimeToLive(7), TimeToLive(12), TimeToLive(-11));
        }),
        new("lease keys", async caseRecorder =>
        {
            await caseRecorder.AskAsync(
                Grant(7), Put("b", "1", 7), Put("a", "1", 7), Put("c", "1", 7), Put("a", "2", 7), TimeToLive(7), TimeToLive(7, keys: true), Delete("b"), Put("c", "without"),
                TimeToLive(7, keys: true), Do(Put("d", "1", 7), Put("e", "1", 7), Delete("a")), TimeToLive(7, keys: true), Revoke(7), All(), TimeToLive(7, keys: true));
        }),
        new("lease that is not there", async caseRecorder =>
        {
            await caseRecorder.AskAsync(TimeToLive(99), TimeToLive(99, keys: true), TimeToLive(0), Revoke(99), Revoke(0), KeepAlive(99), KeepAlive(0), KeepAlive(-1), Leases());
        }),
        new("lease renewals", async caseRecorder =>
        {
            await caseRecorder.AskAsync(
                Grant(7), KeepAlive(7), KeepAlive(7), TimeToLive(7), Put("a", "1", 7), KeepAlive(7), Revoke(7), KeepAlive(7), Revoke(7), Grant(7, 500), KeepAlive(7), Get("a"));
        }),
        new("lease revoked with its keys", async caseRecorder =>
        {
            await caseRecorder.AskAsync(
                Grant(7), Grant(8), Put("c", "1", 7), Put("a", "1", 7), Put("b", "1", 8), Revoke(7), All(), Put("a", "again"), Revoke(8), Revoke(8), All(), Grant(9), Revoke(9), Put("x", "1"));
        }),
        new("leases listed", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Leases(), Grant(3), Grant(1), Grant(-2), Leases(), Revoke(1), Leases(), Revoke(3), Revoke(-2), Leases());
        }),
        new("leases that end at once", async caseRecorder =>
        {
            const int Count = 300;
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("k", "l", r => r.Filters.Add(WatchCreateRequest.Types.FilterType.Noput)));
            await Task.WhenAll(Enumerable.Range(1, Count).Select(async i =>
            {
                // Where so many are asked for at once a lease may have ended before its key was written.
                do
                {
                    await caseRecorder.Session.AskAsync(Grant(i, 1));
                }
                while ((await caseRecorder.Session.AskAsync(Put($"k{i:d3}", "v", i))).Error is { } error && error.EndsWith("lease not found", StringComparison.Ordinal));
            }));

            // Which ends first is the clock's business; that each ends once is not.
            HashSet<string> gone = await line.KeysOfEventsAsync(Count);
            caseRecorder.Note($"{gone.Count} keys are gone");
            await caseRecorder.AskAsync(Get("k", "l", r => r.CountOnly = true), Leases(), KeepAlive(1), TimeToLive(Count), Revoke(5));
        }),
        new("lease ids below zero and beyond", async caseRecorder =>
        {
            foreach (long id in new[] { -1, long.MinValue, long.MaxValue, 1L << 62 })
            {
                await caseRecorder.AskAsync(
                    Put("a", "1", id), Grant(id, 500), Grant(id, 600), Put("a", "1", id), Do(Put("b", "2", id), Get("a", "c")), TimeToLive(id, keys: true), KeepAlive(id), Leases(), Revoke(id), Revoke(id),
                    KeepAlive(id), TimeToLive(id), Get("a", "c", r => r.CountOnly = true));
            }
        }),
        new("lease that has ended, and its id again", async caseRecorder =>
        {
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("k", with: r => r.Filters.Add(WatchCreateRequest.Types.FilterType.Noput)));
            await caseRecorder.AskAsync(Grant(5, Enough), Put("k", "v", 5));
            await line.EventsAsync(1);
            await caseRecorder.AskAsync(
                KeepAlive(5), TimeToLive(5), TimeToLive(5, keys: true), Leases(), Put("k", "w", 5), Do(Put("k", "w", 5)), Revoke(5), Grant(5, 500), TimeToLive(5, keys: true), KeepAlive(5),
                Put("k", "again", 5), TimeToLive(5, keys: true), Get("k"), Revoke(5), Get("k"));
        }),
        new("lease whose time is out of bounds in a busy store", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "1"), Grant(5, 9_000_000_001), Grant(5, long.MaxValue), Leases(), Grant(5, 9_000_000_000), Grant(5, 9_000_000_001), Grant(5, -1), Put("a", "2", 5), TimeToLive(5), Revoke(5), Get("a"));
        }),
        new("lease ends with the keys that it has then", async caseRecorder =>
        {
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("k", "l", r => r.Filters.Add(WatchCreateRequest.Types.FilterType.Noput)));
            await caseRecorder.AskAsync(Grant(5, Enough), Put("k1", "v", 5), Put("k2", "v", 5), Put("k3", "v"), Put("k2", "w"));
            await line.EventsAsync(1);
            await caseRecorder.AskAsync(Get("k", "l"));
        }),
    ];
}
