using Etcd.Server.Storage;
using Etcd.Utl.Databases;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Tests.Databases;

/// <summary>
/// Goal: a database is described as by etcdutl 3.7. Method: folders that members of etcd have left, of which those members, or the original's
/// etcdutl, have said the same.
/// </summary>
public sealed class DatabaseTests
{
    [Theory]
    [InlineData("etcd-restored", 0x85f763ea, 43, 20, 24576, "3.7.0")]
    [InlineData("etcd-restored-then-used", 0xe8f61174, 46, 23, 24576, "3.7.0")]
    [InlineData("etcd-cut-3.7.1", 0x3f4c31ed, 265, 21, 24576, "3.7.0")]
    [InlineData("etcd-cut-3.6.14", 0x3d97b1d4, 265, 21, 24576, "3.6.0")]
    public void Database_status_matches_upstream_etcdutl(string name, uint hash, long revision, long keys, long size, string version)
    {
        using var folder = new DataDirectoryFixture(name);
        using var database = EtcdDatabase.Open(folder.Database, LockWait.Default);
        Assert.Equal(new DatabaseStatus(hash, revision, keys, size, version), DatabaseStatus.Of(database));
    }

    [Theory]
    [InlineData("etcd-restored", 43, 1792549605)]
    [InlineData("etcd-restored-then-used", 46, 3321364420)]
    [InlineData("etcd-cut-3.7.1", 265, 2713075548)]
    [InlineData("etcd-cut-3.6.14", 265, 301326857)]
    public void The_hash_of_the_history_is_the_members(string name, long revision, uint hash)
    {
        using var folder = new DataDirectoryFixture(name);
        using var database = EtcdDatabase.Open(folder.Database, LockWait.Default);
        HistoryHash found = OfflineHashKv.Compute(database, 0);
        Assert.Equal((hash, revision), (found.Hash, found.Revision));
        Assert.Equal(found with { }, OfflineHashKv.Compute(database, revision));
    }
}
