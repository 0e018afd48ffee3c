using Etcd.CommandLine.Output;
using Etcd.Server.Bolt;
using Etcd.Server.Snapshots;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Databases;

/// <summary>Replaces the database in an etcd data directory. The old one stays until the new one is complete and durable.</summary>
internal static class DatabaseRewrite
{
    /// <summary>Rewrites the database without its free space.</summary>
    /// <param name="folder">The data directory, which nobody else uses.</param>
    /// <param name="database">The existing database, which this method closes.</param>
    /// <param name="buckets">The new content.</param>
    /// <param name="progress">Receives the amount written.</param>
    /// <returns>The new size.</returns>
    /// <exception cref="InvalidDataException">The database is corrupt.</exception>
    /// <exception cref="IOException">The disk failed or is full.</exception>
    public static long Run(StoppedDataDirectory folder, EtcdDatabase database, IEnumerable<BoltBucket> buckets, Progress progress)
    {
        if (folder.Database.IsCorruptSinceRestore())
            throw new InvalidDataException($"{folder.Database.FilePath} is corrupt: it does not match its SHA-256");

        var writer = new BoltWriter(buckets);
        // Windows cannot replace an open file, so the old one is closed once it is read.
        IEnumerable<ReadOnlyMemory<byte>> Pieces()
        {
            foreach (ReadOnlyMemory<byte> piece in writer.Chunks())
                yield return piece;

            database.Dispose();
        }

        DatabaseFile.Write(
            folder.Files, folder.Database.FilePath, Pieces(), withHash: false, written => progress.Report(written, writer.Length, "bytes"));
        return writer.Length;
    }
}
