namespace Etcd.TestKit.Disk;

/// <summary>The faults that a <see cref="SimDisk"/> injects. Operations count from 1, without reads.</summary>
internal sealed record SimDiskOptions
{
    /// <summary>The rules that ETCD_TEST_DISK names, or else the strictest: code that passes under those passes under all.</summary>
    public static DiskRules DefaultRules { get; } = Environment.GetEnvironmentVariable("ETCD_TEST_DISK") is { Length: > 0 } name
        ? Enum.Parse<DiskRules>(name, ignoreCase: true)
        : DiskRules.Windows;

    public DiskRules Rules { get; init; } = DefaultRules;

    /// <summary>Decides which unsynced data survives a crash.</summary>
    public int Seed { get; init; }

    /// <summary>Replaces <see cref="Seed"/>, for callers that draw everything from one source.</summary>
    public Random? Random { get; init; }

    /// <summary>The operation during which the power fails; 0 for never.</summary>
    public long CrashAtOperation { get; init; }

    /// <summary>The first sync at or after this operation fails, and may drop its data; 0 for never.</summary>
    public long FailSyncAtOperation { get; init; }

    /// <summary>The disk's capacity.</summary>
    public long CapacityBytes { get; init; } = long.MaxValue;

    /// <summary>Called during each sync, before anything becomes durable: simulates a slow disk, or observes what waits for it.</summary>
    public Action<string>? Syncing { get; init; }
}
