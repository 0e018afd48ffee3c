using Etcd.CommandLine.Output;
using Etcd.Server.Bolt;
using Etcd.Server.Snapshots;
using Etcd.Utl.DataFolders;

namespace Etcd.Utl.Databases;

/// <summary>Replaces the database in a folder of etcd. Until the new one is complete and durable, the old one stays.</summary>
internal static class DatabaseRewrite
{
    /// <summary>Writes the database anew, without the space that is free in it.</summary>
    /// <param name="folder">The folder, which nobody else uses.</param>
    /// <param name="database">The database that is there. It is closed.</param>
    /// <param name="buckets">The new content.</param>
    /// <param name="progress">Is told how much is written.</param>
    /// <returns>The new size.</returns>
    /// <exception cref="InvalidDataException">The database is damaged.</exception>
    /// <exception cref="IOException">The disk failed or is full.</exception>
    public static long Run(DataFolder folder, EtcdDatabase database, IEnumerable<BoltBucket> buckets, Progress progress)
    {
        if (folder.Database.IsCorruptSinceRestore())
            throw new InvalidDataException($"{folder.Database.FilePath} is corrupt: it does not match its SHA-256");

        var writer = new BoltWriter(buckets);
        // Windows replaces no open file, so the old one is closed once it is read.
        IEnumerable<ReadOnlyMemory<byte>> Pieces()
        {
            foreach (ReadOnlyMemory<byte> piece in writer.Pieces())
                yield return piece;

            database.Dispose();
        }

        DatabaseFile.Write(
            folder.Files, folder.Database.FilePath, Pieces(), withHash: false, written => progress.Tell(written, writer.Length, "bytes"));
        return writer.Length;
    }
}
