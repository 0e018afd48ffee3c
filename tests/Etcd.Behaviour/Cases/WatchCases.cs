using Etcd.Behaviour.Asking;
using Grpc.Core;
using static Etcd.Behaviour.Cases.Requests;
using static Etcd.Protocol.Etcdserverpb.WatchCreateRequest.Types;

namespace Etcd.Behaviour.Cases;

/// <summary>Watches.</summary>
internal static class WatchCases
{
    public static IReadOnlyList<Case> List { get; } =
    [
        new("watch ids and their clashes", async caseRecorder =>
        {
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a"));
            await line.CreateAsync(Watch("b"));
            await line.CreateAsync(Watch("c", with: r => r.WatchId = 7));
            await line.CreateAsync(Watch("d", with: r => r.WatchId = 7));
            await line.CreateAsync(Watch("e", with: r => r.WatchId = 3));
            await line.CreateAsync(Watch("f"));
            await line.CreateAsync(Watch("g"));
            await line.CreateAsync(Watch("h", with: r => r.WatchId = 1));
            await line.CreateAsync(Watch("i", with: r => r.WatchId = -9));
            await line.CreateAsync(Watch("j", with: r => r.WatchId = long.MaxValue));
            await line.CancelAsync(1);
            await line.CancelUnheardAsync(1);
            await line.CancelUnheardAsync(99);
            await line.SendNothingAsync();
            await line.CreateAsync(Watch("b"));
            await line.CreateAsync(Watch("b", with: r => r.WatchId = 1));
            await line.CreateAsync(Watch("b", with: r => r.WatchId = 1));
            await line.CancelAsync(1);
            await line.CancelAsync(5);
            await line.CancelAsync(-9);
            await caseRecorder.AskAsync(Put("b", "unseen"), Put("f", "seen"));
            await line.EventsAsync(1);
            await line.FallSilentAsync();
            await caseRecorder.AskAsync(Put("f", "still told"));
            await line.EventsAsync(1);
        }),
        new("watch ids of refused watches are free", async caseRecorder =>
        {
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("b", "a", r => r.WatchId = 4));
            await line.CreateAsync(Watch("b", with: r => r.WatchId = 4));
            await line.CreateAsync(Watch("b", "b"));
            await line.CreateAsync(Watch("b"));
        }),
        new("watch streams are apart", async caseRecorder =>
        {
            RecordedWatch one = caseRecorder.Watch();
            RecordedWatch two = caseRecorder.Watch();
            await one.CreateAsync(Watch("a"));
            await two.CreateAsync(Watch("a"));
            await two.CreateAsync(Watch("a", with: r => r.WatchId = 1));
            await one.CreateAsync(Watch("b", with: r => r.WatchId = 1));
            await one.CancelAsync(0);
            await caseRecorder.AskAsync(Put("a", "1"), Put("b", "1"));
            await one.EventsAsync(1);
            await two.CancelUnheardAsync(77);
            await two.EventsAsync(2);
        }),
        new("watch ranges", async caseRecorder =>
        {
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("b", "b"));
            await line.CreateAsync(Watch("b", "a"));
            await line.CreateAsync(Watch("", "\0\0"));
            await line.CreateAsync(Watch("\0", "\0\0"));
            await line.CreateAsync(Watch("y", "\0", r => r.WatchId = 20));
            await line.CreateAsync(Watch("", with: r => r.WatchId = 21));
            await line.CreateAsync(Watch("b", "d", r => r.WatchId = 22));
            await caseRecorder.AskAsync(Put("x", "1"), Put("z", "2"));
            await line.EventsAsync(1);
            await caseRecorder.AskAsync(Put("d", "unseen"), Put("c", "3"));
            await line.EventsAsync(1);
            await caseRecorder.AskAsync(Put("a", "unseen"), Put("b", "4"));
            await line.EventsAsync(1);
            await line.CancelAsync(0);
            await line.CancelAsync(1);
            await caseRecorder.AskAsync(Put("\0", "5"));
            await line.EventsAsync(1);
        }),
        new("watch of everything by an empty key", async caseRecorder =>
        {
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("", "\0"));
            await caseRecorder.AskAsync(Put("\0", "1"), Put("a", "2"), Put("\xff", "3"), Delete("\0", "\0"));
            await line.EventsAsync(6);
        }),
        new("watch from the past", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "1"), Put("a", "2"), Put("b", "1"), Delete("a"), Do(Put("a", "3"), Put("b", "2"), Delete("c")), Do(Delete("a", "c")));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", with: r => r.StartRevision = At(1)));
            await line.EventsAsync(5);
            await line.CreateAsync(Watch("a", with: r => r.StartRevision = At(3)));
            await line.EventsAsync(3);
            await line.CreateAsync(Watch("a", "c", r => r.StartRevision = At(4)));
            await line.EventsAsync(5);
            await line.CreateAsync(Watch("a", "c", r => r.StartRevision = At(6)));
            await line.EventsAsync(2);
            await line.CreateAsync(Watch("x", with: r => r.StartRevision = At(1)));
            await line.CreateAsync(Watch("a", "c", r => (r.StartRevision, r.PrevKv) = (At(1), true)));
            await line.EventsAsync(8);
        }),
        new("watch from the future", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "1"));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", with: r => r.StartRevision = At(2)));
            await line.CreateAsync(Watch("a", with: r => r.StartRevision = At(4)));
            await line.CreateAsync(Watch("b", with: r => r.StartRevision = long.MaxValue));
            await caseRecorder.AskAsync(Put("a", "2"), Put("b", "unseen"));
            await line.EventsAsync(1);
            await caseRecorder.AskAsync(Delete("b"));
            await line.CancelAsync(0);
            await caseRecorder.AskAsync(Put("a", "3"));
            await line.EventsAsync(1);
            await line.CancelAsync(2);
        }),
        new("watch from the revision after the current one", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "1"));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", with: r => r.StartRevision = At(1)));
            await line.EventsAsync(1);
            await line.CreateAsync(Watch("a", with: r => r.StartRevision = At(2)));
            await line.CancelAsync(0);
            await caseRecorder.AskAsync(Put("a", "2"));
            await line.EventsAsync(1);
        }),
        new("watch from a negative revision", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "1"));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", with: r => r.StartRevision = -1));
            await line.CreateAsync(Watch("a"), KnownDifferences.RefusedWatchTakesNoId);
            await caseRecorder.Watch().CreateAsync(Watch("a", with: r => (r.StartRevision, r.WatchId) = (long.MinValue, 9)));
        })
        {
            Shows = [KnownDifferences.NegativeWatchIsRefused, KnownDifferences.RefusedWatchTakesNoId],
        },
        new("watch of what is compacted", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "1"), Put("a", "2"), Delete("a"), Put("a", "3"), Put("b", "1"), Compact(At(3)));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", with: r => r.StartRevision = At(2)));
            await line.ControlAsync();
            await line.CreateAsync(Watch("a", with: r => (r.StartRevision, r.WatchId) = (1, 9)));
            await line.ControlAsync();
            await line.CreateAsync(Watch("a", with: r => (r.StartRevision, r.WatchId) = (At(1), 9)));
            await line.CreateAsync(Watch("a", with: r => r.StartRevision = At(4)));
            await line.EventsAsync(1);
            await line.CancelAsync(9);
            await line.CreateAsync(Watch("a", with: r => (r.StartRevision, r.WatchId) = (At(1), 9)));
            await line.ControlAsync();
            await line.CancelAsync(0);
            await caseRecorder.AskAsync(Put("a", "4"));
            await line.EventsAsync(1);
        }),
        new("watch from the revision of a compaction", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "1"), Put("a", "2"), Delete("a"), Put("b", "1"), Compact(At(3), physical: true));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(WatchAll(At(3), r => r.PrevKv = true));
            await line.EventsAsync(2);
            await line.CreateAsync(WatchAll(At(4), r => r.PrevKv = true));
            await line.EventsAsync(1);
        }),
        new("watch goes on when its past is compacted", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "1"));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", with: r => (r.StartRevision, r.PrevKv) = (At(1), true)));
            await line.EventsAsync(1);
            await caseRecorder.AskAsync(Put("a", "2"));
            await line.EventsAsync(1);
            await caseRecorder.AskAsync(Compact(At(2), physical: true), Put("a", "3"));
            await line.EventsAsync(1);
            await caseRecorder.AskAsync(Delete("a"), Put("a", "4"));
            await line.EventsAsync(2);
        }),
        new("watch previous values that are compacted", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "1"), Put("a", "2"), Put("a", "3"), Delete("a"), Compact(At(3), physical: true));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", with: r => (r.StartRevision, r.PrevKv) = (At(3), true)));
            await line.EventsAsync(2);
        }),
        new("watch previous values that are compacted and were told before", async caseRecorder =>
        {
            RecordedWatch earlier = caseRecorder.Watch();
            await earlier.CreateAsync(Watch("a", with: r => r.PrevKv = true));
            await caseRecorder.AskAsync(Put("a", "1"), Put("a", "2"), Put("a", "3"));
            await earlier.EventsAsync(3);
            await caseRecorder.AskAsync(Compact(At(2), physical: true));
            RecordedWatch later = caseRecorder.Watch();
            await later.CreateAsync(Watch("a", with: r => (r.StartRevision, r.PrevKv) = (At(2), true)));
            await later.EventsAsync(2);
        }),
        new("watch filters and previous values", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "0"));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", with: r => r.Filters.Add(FilterType.Noput)));
            await caseRecorder.AskAsync(Put("a", "1"), Delete("a"));
            await line.EventsAsync(1);
            await line.CancelAsync(0);
            await line.CreateAsync(Watch("a", with: r => { r.Filters.Add(FilterType.Nodelete); r.PrevKv = true; }));
            await caseRecorder.AskAsync(Put("a", "2"), Delete("a"), Put("a", "3"), Put("a", "4"));
            await line.EventsAsync(3);
            await line.CancelAsync(1);
            await line.CreateAsync(Watch("a", with: r => r.Filters.Add([FilterType.Nodelete, FilterType.Noput])));
            await caseRecorder.AskAsync(Put("a", "5"), Delete("a"));
            await line.ProgressAsync();
            await line.CreateAsync(Watch("a", with: r => r.Filters.Add((FilterType)9)));
            await line.CreateAsync(Watch("a", with: r => r.Filters.Add([FilterType.Noput, FilterType.Noput])));
            await line.CancelAsync(2);
            await line.CancelAsync(4);
            await caseRecorder.AskAsync(Put("a", "6"));
            await line.EventsAsync(1);
            RecordedWatch past = caseRecorder.Watch();
            await past.CreateAsync(Watch("a", with: r => { r.Filters.Add(FilterType.Noput); r.StartRevision = At(1); r.PrevKv = true; }));
            await past.EventsAsync(3);
            await past.CreateAsync(Watch("a", with: r => { r.Filters.Add(FilterType.Nodelete); r.StartRevision = At(1); r.PrevKv = true; }));
            await past.EventsAsync(7);
        }),
        new("watch the events of one transaction", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("b", "0"), Put("d", "0"));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", "z", r => r.PrevKv = true));
            await caseRecorder.AskAsync(Do(Put("c", "1"), Put("a", "1"), Delete("b", "c"), Do(Put("e", "1"), Delete("d"))), Do(Delete("x")), Delete("a", "z"));
            await line.EventsAsync(8);
        }),
        new("watch the end of a lease", async caseRecorder =>
        {
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", "z", r => r.PrevKv = true));
            await caseRecorder.AskAsync(Grant(5), Put("c", "1", 5), Put("a", "1", 5), Put("b", "1", 5), Revoke(5));
            await line.EventsAsync(6);
        }),
        new("watch progress on request", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "0"));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a"));
            await line.CreateAsync(Watch("b"));
            await line.ProgressAsync();
            await caseRecorder.AskAsync(Put("other", "1"));
            await line.ProgressAsync();
            await caseRecorder.AskAsync(Put("a", "1"));
            await line.EventsAsync(1);
            await line.ProgressAsync();
            await line.ProgressAsync();
        }),
        new("watch progress without a watch", async caseRecorder =>
        {
            RecordedWatch line = caseRecorder.Watch();
            await line.ProgressUnheardAsync();
            await line.CreateAsync(Watch("a"));
            await caseRecorder.AskAsync(Put("a", "1"));
            await line.EventsAsync(1);
            await line.CancelAsync(0);
            await line.ProgressUnheardAsync();
            await line.CreateAsync(Watch("a"));
            await caseRecorder.AskAsync(Put("a", "2"));
            await line.EventsAsync(1);
        }),
        new("watch progress before the first revision", async caseRecorder =>
        {
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", with: r => r.StartRevision = At(2)));
            await line.ProgressOrNotAsync(
                Watch("b"), () => caseRecorder.AskAsync(Put("a", "unseen"), Put("a", "seen")), KnownDifferences.NoProgressBeforeStart);
            await line.ProgressAsync();
        })
        {
            Shows = [KnownDifferences.NoProgressBeforeStart],
        },
        new("watch progress from time to time", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "0"));
            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("a", with: r => r.ProgressNotify = true));
            await line.ProgressUntilAsync(At(1));
            await caseRecorder.AskAsync(Put("b", "0"), Put("b", "1"));
            await line.ProgressUntilAsync(At(3));
            await caseRecorder.AskAsync(Put("b", "2"));
            await line.ProgressUntilAsync(At(4));
        })
        {
            IsTight = true,
        },
        new("watch progress is not told where nobody asked for it", async caseRecorder =>
        {
            RecordedWatch quiet = caseRecorder.Watch();
            RecordedWatch line = caseRecorder.Watch();
            await quiet.CreateAsync(Watch("a"));
            await line.CreateAsync(Watch("a", with: r => r.ProgressNotify = true));
            await caseRecorder.AskAsync(Put("b", "0"));
            await line.ProgressUntilAsync(At(1));
            await caseRecorder.AskAsync(Put("b", "1"));
            await line.ProgressUntilAsync(At(2));
            await caseRecorder.AskAsync(Put("a", "1"));
            await quiet.EventsAsync(1);
        })
        {
            IsTight = true,
        },
        new("watch in fragments", async caseRecorder =>
        {
            // The limit is the request's and 512 KiB more.
            await caseRecorder.AskAsync(Grant(5));
            await Task.WhenAll(Enumerable.Range(0, 400).Select(i => caseRecorder.Session.AskAsync(Put($"large{i:d3}", new string('x', 1800), 5))));
            await caseRecorder.AskAsync(Revoke(5));
            for (int i = 0; i < 3; i++)
                await caseRecorder.Session.AskAsync(Put($"small{i}", new string('x', 100)));

            RecordedWatch line = caseRecorder.Watch();
            await line.CreateAsync(Watch("large", "largf", r => (r.StartRevision, r.Fragment, r.PrevKv) = (At(401), true, true)));
            await line.FragmentsAsync();
            await line.CreateAsync(Watch("large", "largf", r => (r.StartRevision, r.PrevKv) = (At(401), true)));
            await line.FragmentsAsync();
            await line.CreateAsync(Watch("large", "largf", r => (r.StartRevision, r.Fragment) = (At(401), true)));
            await line.FragmentsAsync();
        })
        {
            IsTight = true,
        },
        new("watch with a leader required", async caseRecorder =>
        {
            RecordedWatch line = caseRecorder.Watch(new Metadata { { "hasleader", "true" } });
            await line.CreateAsync(Watch("a"));
            await caseRecorder.AskAsync(Put("a", "1"));
            await line.EventsAsync(1);
        }),
        new("watch many on one stream", async caseRecorder =>
        {
            await caseRecorder.AskAsync(Put("a", "1"), Put("a", "2"));
            RecordedWatch line = caseRecorder.Watch();
            for (int i = 0; i < 200; i++)
                await line.CreateAsync(Watch("a", with: r => r.WatchId = i * 3));

            await line.CancelAsync(300);
            await line.CreateAsync(Watch("b"));
            await line.ProgressAsync();
        }),
    ];
}
