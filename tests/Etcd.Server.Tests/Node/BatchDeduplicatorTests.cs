using Etcd.Server.Node.Owner;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.TestKit;

namespace Etcd.Server.Tests.Node;

/// <summary>Goal: no batch is admitted twice, and none is refused while there are few gaps. Method: random arrivals against a set.</summary>
public sealed class BatchDeduplicatorTests
{
    [Theory]
    [Trait("Category", "Random")]
    [InlineData(100, true)]
    [InlineData(2000, false)]
    public void Each_batch_is_admitted_at_most_once(int numbers, bool isExact) => Seeded.EachRandom(1, random =>
    {
        var batches = new BatchDeduplicator();
        var seen = new HashSet<(int, int, int)>();
        for (int i = 0; i < 20 * numbers; i++)
        {
            (int member, int process, int number) = (random.Next(1, 3), random.Next(2), random.Next(1, numbers));
            var message = new Message
            {
                Type = MessageType.ResentProp,
                From = new MemberId((ulong)member),
                Context = BitConverter.GetBytes((long)process),
                Index = new LogIndex((ulong)number),
            };

            bool isAdmitted = batches.Admit(message, new Term(1));
            bool isNew = seen.Add((member, process, number));
            Assert.True(isAdmitted == isNew || (!isExact && isNew), $"arrival {i}");
        }
    });
}
