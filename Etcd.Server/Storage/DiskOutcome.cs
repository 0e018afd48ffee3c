namespace Etcd.Server.Storage;

/// <summary>The result of a disk job.</summary>
internal enum DiskOutcome
{
    /// <summary>A checkpoint is durable.</summary>
    Checkpoint,

    /// <summary>The job was given up because the disk is full. Nothing has changed, and it can be retried.</summary>
    OutOfSpace,

    /// <summary>The job was given up because it read corrupt data. Nothing has changed.</summary>
    Corrupt,

    /// <summary>Any other job has finished.</summary>
    Other,
}
