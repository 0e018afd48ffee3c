using Etcd.Server.Bolt;

namespace Etcd.Utl.Databases;

/// <summary>A member's whole state in the form of etcd's database: read from such a file, or made from a data directory.</summary>
internal interface IDatabase : IDisposable
{
    /// <summary>The buckets, in order of their names. Each can be read several times.</summary>
    IReadOnlyList<BoltBucket> Buckets { get; }

    /// <summary>Size of the database as a file.</summary>
    long Bytes { get; }
}
