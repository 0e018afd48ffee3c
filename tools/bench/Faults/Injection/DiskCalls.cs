namespace Etcd.Bench.Faults.Injection;

/// <summary>The system calls that a <see cref="SlowDisk"/> delays.</summary>
internal enum DiskCalls
{
    /// <summary>fsync and fdatasync.</summary>
    Sync,

    /// <summary>write, writev, pwrite64, pwritev and pwritev2.</summary>
    Write,
}
