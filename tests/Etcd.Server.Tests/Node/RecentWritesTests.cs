using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Node;

/// <summary>Memory for retries is bounded, and what was evicted is never taken for a write that did not happen.</summary>
public sealed class RecentWritesTests
{
    private static readonly ulong Fingerprint = RetryableWrite.Fingerprint((int)RaftCommandKind.Put, []);

    private readonly RecentWrites _recent = new(new NodeOptions { RememberedWrites = 100 }, TimeProvider.System);

    [Fact]
    public void Exactly_the_writes_after_the_floor_are_found()
    {
        for (uint i = 1; i <= 1010; i++)
            _recent.Add(new AppliedWrite(i, new LogIndex(i), "", Fingerprint, new ApplyOutcome(i)), 0);

        Assert.InRange(_recent.Floor.Value, 910u, 935u);
        for (uint i = 1; i <= 1010; i++)
            Assert.Equal(i > _recent.Floor.Value ? i : null, Find(i)?.Revision);
    }

    [Fact]
    public void Large_responses_evict_older_responses_but_no_ids()
    {
        byte[] body = new byte[1 << 20];
        for (uint i = 1; i <= 30; i++)
            _recent.Add(new AppliedWrite(i, new LogIndex(i), "", Fingerprint, new ApplyOutcome(i, body)), 0);

        Assert.Equal((default, EtcdErrors.Timeout, body.Length), (_recent.Floor, Find(15)!.Error, Find(16)!.Body.Length));
    }

    private ApplyOutcome? Find(uint i)
    {
        var attempt = RaftCommand.Create(RaftCommandKind.Put, ReadOnlySpan<byte>.Empty);
        attempt.Retryable = new RetryableWrite(i, new LogIndex(i - 1));
        return _recent.Find(attempt, "");
    }
}
