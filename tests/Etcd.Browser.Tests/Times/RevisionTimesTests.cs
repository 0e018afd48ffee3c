using Etcd.Client;
using Etcd.Protocol.Historypb;

namespace Etcd.Browser.Tests.Times;

/// <summary>Goal: times are right, and a page asks few questions to find them. Method: a history of a week, and a store that counts its answers.</summary>
public sealed class RevisionTimesTests
{
    private const long Week = 7 * 24 * 60 * 60;
    private const long Start = 1_800_000_000;

    // The second in which each revision was written, from revision 2 on: hours without any, and some in the same second.
    private readonly long[] _written = [.. new Random(7).GetItems([.. Enumerable.Range(1, (int)Week - 2)], 300).Select(static s => Start + s).SelectMany(static s => new[] { s, s }).Order()];
    private int _questions;
    private long _oldest = Start + 1;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private long Newest => _written.Length + 1;

    [Fact]
    public async Task Each_revision_has_the_second_in_which_it_was_written()
    {
        var times = new RevisionTimes(AskAsync);
        for (long revision = Newest; revision > 1; revision--)
            Assert.Equal(_written[revision - 2], (await times.FindAsync(revision, isRough: false, Cancel))?.ToUnixTimeSeconds());

        // Each search for itself would take twenty.
        Assert.InRange(_questions, 1, 12 * _written.Length);
        int before = _questions;
        await times.FindAsync(Newest / 2, isRough: false, Cancel);
        Assert.Equal(before, _questions);
    }

    [Fact]
    public async Task A_rough_age_takes_few_questions()
    {
        var times = new RevisionTimes(AskAsync);
        long now = Start + Week;
        for (long revision = Newest; revision > Newest - 24; revision--)
        {
            long age = now - _written[revision - 2];
            long found = now - (await times.FindAsync(revision, isRough: true, Cancel))!.Value.ToUnixTimeSeconds();
            Assert.InRange(found, age - (age / 40) - 1, age + (age / 40) + 1);
        }

        // For twelve seconds in which two were written each.
        Assert.InRange(_questions, 1, 12 * 6);
    }

    [Fact]
    public async Task Revision_unknown_to_the_store_has_no_timestamp()
    {
        var times = new RevisionTimes(AskAsync);
        _oldest = _written[100];
        Assert.Null(await times.FindAsync(50, isRough: false, Cancel));
        Assert.Equal(_written[200], (await times.FindAsync(202, isRough: false, Cancel))?.ToUnixTimeSeconds());

        // Now the store forgets what the search has learnt from.
        _oldest = _written[400];
        Assert.Null(await times.FindAsync(180, isRough: false, Cancel));
        Assert.Equal(_written[500], (await times.FindAsync(502, isRough: false, Cancel))?.ToUnixTimeSeconds());
        Assert.Null(await new RevisionTimes(static _ => Task.FromResult<RevisionAtResponse?>(null)).FindAsync(5, isRough: false, Cancel));
    }

    private Task<RevisionAtResponse?> AskAsync(long second)
    {
        _questions++;
        long time = second == 0 ? Start + Week : second;
        return Task.FromResult<RevisionAtResponse?>(new()
        {
            Time = time,
            OldestTime = _oldest,
            Revision = time < _oldest ? 0 : 1 + _written.Count(w => w < time),
        });
    }
}
