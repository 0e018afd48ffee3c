using Etcd.CommandLine.Output;
using Etcd.Utl.Databases;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Defragmentation;

/// <summary>Defragments an etcd data directory.</summary>
internal static class EtcdDefragmentation
{
    /// <summary>Rewrites the database.</summary>
    /// <returns>Its size before and after.</returns>
    public static (long Before, long After) Run(StoppedDataDirectory folder, Progress progress, LockWait wait)
    {
        using var database = EtcdDatabase.Open(folder.Database.FilePath, wait);
        long before = new FileInfo(folder.Database.FilePath).Length;
        return (before, DatabaseRewrite.Run(folder, database, database.Buckets, progress));
    }
}
