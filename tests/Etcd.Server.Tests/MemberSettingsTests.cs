using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Tests;

public sealed class MemberSettingsTests
{
    /// <summary>Otherwise two members whose votes split after one start would split them after each start.</summary>
    [Fact]
    public void Each_start_of_a_member_draws_other_election_timeouts() => Assert.NotEqual(DrawsOfAStart(), DrawsOfAStart());

    private static int[] DrawsOfAStart()
    {
        RaftOptions raft = new MemberSettings(new ServerOptions()).Raft(new MemberId(1));
        return [.. Enumerable.Range(0, 100).Select(_ => raft.Random(raft.ElectionTicks))];
    }
}
