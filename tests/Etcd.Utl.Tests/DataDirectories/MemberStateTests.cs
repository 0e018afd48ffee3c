using Etcd.CommandLine.Output;
using Etcd.Server.Storage;
using Etcd.Utl.Databases;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Tests.DataDirectories;

/// <summary>Goal: a stopped member's state is read whole, and its folder stays as it is. Method: folders that real members have left.</summary>
public sealed class MemberStateTests
{
    [Theory]
    [InlineData("89f29ba", 12433, 4145871619, 2575)]
    [InlineData("f1cf85a0", 106, 1874783692, 50)]
    [InlineData("8fabe3d1", 23, 106225418, 23)]
    [InlineData("4a210bdd", 1000000115, 1726322636, 10)]
    [InlineData("6b9eacd3", 28, 3154229121, 18)]
    [InlineData("e9e10dd7", 56, 1507619696, 24)]
    [InlineData("etcd-restored", 43, 1792549605, 20)]
    [InlineData("etcd-restored-then-used", 46, 3321364420, 23)]
    [InlineData("etcd-cut-3.7.1", 265, 2713075548, 21)]
    [InlineData("etcd-cut-3.6.14", 265, 301326857, 21)]
    [Trait("Category", "CI")]
    public void A_state_has_everything_that_the_log_has(string name, long revision, uint hash, long keys)
    {
        using var left = new DataDirectoryFixture(name);
        IReadOnlyList<string> before = left.Content();
        using (StoppedDataDirectory folder = left.Open())
        using (var state = MemberState.Load(folder, Progress.None))
        {
            HistoryHash found = OfflineHashKv.Compute(state, 0);
            Assert.Equal((hash, revision), (found.Hash, found.Revision));
            Assert.Equal((keys, revision), (DatabaseStatus.Of(state).TotalKey, state.Revision));
            Assert.Empty(state.Pending);
        }

        Assert.Equal(before, left.Content());
    }
}
