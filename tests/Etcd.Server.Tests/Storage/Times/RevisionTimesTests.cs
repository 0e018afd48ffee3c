using Etcd.Server.Storage.Times;
using Etcd.TestKit;

namespace Etcd.Server.Tests.Storage.Times;

/// <summary>Goal: the table says of each second what a plain list of all writes says, whatever was compacted and stored meanwhile.</summary>
public sealed class RevisionTimesTests
{
    private const long Start = 1_800_000_000;

    [Fact]
    [Trait("Category", "Random")]
    public void Each_second_has_the_revision_that_was_the_newest_when_it_began() => Seeded.EachRandom(200, random =>
    {
        var times = new RevisionTimes();
        long now = Start;
        long compacted = -1;
        times.Note(1, hasChanged: false, now);
        // When each revision was written; the store begins with revision 1.
        List<long> written = [0, now];
        int writes = random.Next(1, 4000);
        while (written.Count <= writes)
        {
            now += random.Next(4) == 0 ? random.Next(1, 5) : 0;
            // Another member's clock is a little behind.
            long clock = now - (random.Next(10) == 0 ? random.Next(3) : 0);
            written.Add(now = Math.Max(clock, written[^1]));
            times.Note(written.Count - 1, hasChanged: true, clock);
            if (random.Next(500) == 0)
                times.Cut(compacted = Math.Max(compacted, random.Next(1, written.Count)));
            if (random.Next(200) == 0)
                times = Stored(times, written.Count - 1);
        }

        for (int i = 0; i < 50; i++)
        {
            long second = random.NextInt64(Start - 2, now + 3);
            long newest = written.FindLastIndex(time => time < second);
            TimeLookup found = times.Find(second, written.Count - 1, compacted);
            bool isThere = newest >= Math.Max(1, compacted);
            Assert.Equal(isThere ? newest : 0, found.Revision);
            Assert.Equal(found.Revision, found.LatestRevision);
            Assert.Equal(written[(int)Math.Max(1, compacted)] + 1, found.OldestSecond);
        }
    });

    [Fact]
    public void Writes_without_a_time_lie_between_those_around_them()
    {
        var times = new RevisionTimes();
        times.Note(5, hasChanged: true, Start);
        times.Note(6, hasChanged: true, 0);
        times.Note(7, hasChanged: true, 0);
        Assert.Equal(new TimeLookup(5, 7, Start + 1), times.Find(Start + 5, 7, -1));

        times.Note(8, hasChanged: true, Start + 10);
        Assert.Equal(new TimeLookup(5, 7, Start + 1), times.Find(Start + 5, 8, -1));
        Assert.Equal(new TimeLookup(8, 8, Start + 1), times.Find(Start + 11, 8, -1));

        // Between two writes of one second, the time is known all the same.
        times.Note(9, hasChanged: true, 0);
        times.Note(10, hasChanged: true, Start + 10);
        Assert.Equal(new TimeLookup(10, 10, Start + 1), times.Find(Start + 11, 10, -1));
    }

    [Fact]
    public void A_clock_that_was_ahead_spoils_the_times_only_until_the_others_are_believed()
    {
        const long wrong = Start + 1_000_000;
        var times = new RevisionTimes();
        times.Note(1, hasChanged: true, Start);
        times.Note(2, hasChanged: true, wrong);
        long revision = 2;
        for (long second = Start + 1; second <= Start + 100; second++)
            times.Note(++revision, hasChanged: true, second);

        Assert.Equal(new TimeLookup(revision - 1, revision - 1, Start + 1), times.Find(Start + 100, revision, -1));
        // What was written while the wrong time counted may have been written at any of these times.
        TimeLookup unsure = times.Find(Start + 30, revision, -1);
        Assert.True(unsure.Revision < 31 && unsure.LatestRevision >= 31, unsure.ToString());
    }

    [Fact]
    public void Times_of_a_store_that_has_gone_on_without_them_are_forgotten()
    {
        var times = new RevisionTimes();
        times.Note(5, hasChanged: true, Start);
        TimeRecords records = Read(times, 5);
        times.Replace(records, revision: 6);
        Assert.Equal(default, times.Find(Start + 1, 6, -1));

        times.Note(7, hasChanged: true, Start + 10);
        Assert.Equal(new TimeLookup(0, 0, Start + 11), times.Find(Start + 5, 7, -1));
        Assert.Equal(new TimeLookup(7, 7, Start + 11), times.Find(Start + 11, 7, -1));
    }

    [Theory]
    [InlineData("")]
    [InlineData("01")]
    [InlineData("ffffffffffffffffffff01")]
    [InlineData("ffffffffffffffffff0100")]
    public void Malformed_records_are_refused(string value) =>
        Assert.Throws<InvalidDataException>(() => new TimeRecords().Take(new byte[8], Convert.FromHexString(value)));

    private static RevisionTimes Stored(RevisionTimes times, long revision)
    {
        var again = new RevisionTimes();
        again.Replace(Read(times, revision), revision);
        return again;
    }

    private static TimeRecords Read(RevisionTimes times, long revision)
    {
        var read = new TimeRecords();
        times.ToRecords(revision).Write((bucket, key, value) =>
        {
            Assert.Equal(TimeRecords.Bucket, bucket);
            read.Take(key, value);
        });
        return read;
    }
}
